/* Finds, pauses and kills the processes of pods.
 *
 * Theory of operation. A process belongs to the pod whose UID is in its cgroup's path. The API
 * server assigns that UID, so no user can claim another pod's processes. Each pod has a thread that
 * scans /proc. It pauses processes with ptrace, so they continue when the thread or severd ends.
 * It also waits for the exit of each container, which the kubelet reports only a second later. */
#ifndef SEVER_KUBERNETES_AGENT_PROCESSES_H
#define SEVER_KUBERNETES_AGENT_PROCESSES_H

#include <stdbool.h>
#include <sys/types.h>

/* A hold applies to all current and future processes of a pod, except its sandbox process. */
enum hold { HOLD_NONE, HOLD_PAUSE, HOLD_KILL };

enum { POD_CONTAINERS_MAX = 16, CONTAINER_NAME_MAX = 64 };

struct pod_view {
    bool valid;     /* The pod's processes have been examined at least once. */
    pid_t network;  /* This process has the pod's network namespace. It is 0 if there is none. */
    bool program;   /* The program of a container has started, and has not exited. */
    enum hold hold; /* This hold has taken full effect. */
    int error;      /* the errno with which the requested hold failed, or 0 */
    unsigned late_starts; /* This counts the containers that have started during a kill. */
    char containers[POD_CONTAINERS_MAX][CONTAINER_NAME_MAX]; /* Each is a running one, or "". */
};

struct processes;

/* `proc` is the path of the host's /proc. The eventfd `wake` is signalled when a view changes. */
struct processes *processes_create(const char *proc, int wake);
void processes_destroy(struct processes *processes);
/* Requests a hold and returns the latest view. An urgent pod is examined every 10 ms. */
struct pod_view processes_follow(struct processes *processes, const char *uid, enum hold hold,
                                 bool urgent);
/* Releases the pods that have not been followed since the previous call. */
void processes_sweep(struct processes *processes);

#endif
