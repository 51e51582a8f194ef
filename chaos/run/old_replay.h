/* A replay from before the key `format` states neither its verdict nor its random steps. The
 * directory of its run has both, so this completes the work of chaos/experiment/upgrade.h. */
#ifndef SEVER_CHAOS_RUN_OLD_REPLAY_H
#define SEVER_CHAOS_RUN_OLD_REPLAY_H

struct experiment;

/* `file` is the path of the experiment. Any other kind of experiment stays as it is. */
void old_replay_complete(const char *file, struct experiment *replay);

#endif
