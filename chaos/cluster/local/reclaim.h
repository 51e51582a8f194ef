/* Nodes in images create files as subordinate IDs, which the user cannot delete outside the lab's
 * user namespace. The run's directory is therefore given back when the lab ends. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_RECLAIM_H
#define SEVER_CHAOS_CLUSTER_LOCAL_RECLAIM_H

#include <sys/types.h>

/* Starts a child that does this if we are killed, once severd's reaper has exited too. Call it in
 * the lab's user namespace, while there is one thread. proc_kill_children ends the child. */
void reclaim_after_death(int directory_fd, pid_t severd_reaper);

#endif
