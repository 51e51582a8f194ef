/* Resolves an argument of the form [NODE=]WHAT. WHAT is a PID, the path or name of a network
 * namespace, a container's name or ID, a Compose service, a Compose project (also written
 * PROJECT/), or PROJECT/SERVICE. */
#ifndef SEVER_ADOPT_TARGET_H
#define SEVER_ADOPT_TARGET_H

#include "proxy/adopt/runtime.h"
#include "proxy/fault/ruleset.h"
#include "proxy/packet/cable.h"

enum { TARGET_TEXT_MAX = 256, TARGET_ID_MAX = 65, TARGETS_MAX = RULESET_NODES_MAX - 3 };
enum target_kind { TARGET_PROCESS, TARGET_PATH, TARGET_CONTAINER };

struct target {
    char node[RULESET_NAME_MAX];
    enum target_kind kind;
    char what[TARGET_TEXT_MAX];     /* the PID, the path, or the container's name */
    char runtime[RUNTIME_NAME_MAX]; /* the container's runtime */
    char project[TARGET_TEXT_MAX], service[TARGET_TEXT_MAX]; /* These are set only for Compose. */
    bool implied;                                            /* Only its project was named. */
    bool replica; /* It is one of several containers of the named service. */
};

/* The ports that a running container publishes on the host. */
enum { TARGET_PORTS_MAX = 512 };
struct target_ports {
    struct packet_published list[TARGET_PORTS_MAX];
    unsigned count, omitted;
};

struct targets {
    struct target list[TARGETS_MAX];
    size_t count;
    char idle[TARGET_TEXT_MAX]; /* the matching containers that are not running, as many as fit */
};

/* Adds the targets that an array of strings names. Queries container runtimes if necessary, until
 * `stop` is readable. Fails with -EINVAL, -ENOENT or -E2BIG, with the string as the location. */
[[nodiscard]]
int targets_resolve(struct targets *targets, json_t *words, int stop, struct error *error);

/* Adds the containers in a runtime's list that match WHAT, if any. `node` is their node name, or ""
 * to use their own names. */
[[nodiscard]]
int targets_choose(struct targets *targets, const char *runtime, json_t *containers,
                   const char *node, const char *what, struct error *error);
/* Returns whether WHAT names the target, its service or its project. */
bool target_matches(const struct target *target, const char *what);
/* Reads a runtime's description of the named container. *pid is 0 if it is not running. Fails with
 * -ENOENT. */
[[nodiscard]]
int target_read_state(json_t *response, const char *name, char id[TARGET_ID_MAX], pid_t *pid);
/* Finds the container's ID in a list, which does not give its process. */
[[nodiscard]]
int target_find_id(json_t *containers, const char *name, char id[TARGET_ID_MAX]);
/* These read from an inspection the network mode ("host", "container:ID", "bridge", ...), and
 * whether the container publishes ports. */
const char *target_network_mode(json_t *response);
bool target_publishes(json_t *response);
void target_read_ports(json_t *response, struct target_ports *ports);

#endif
