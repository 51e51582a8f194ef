/* What the files of `network: adopt` share. */
#ifndef SEVER_CHAOS_LAB_ADOPTED_H
#define SEVER_CHAOS_LAB_ADOPTED_H

#include "chaos/lab/engine.h"
#include "chaos/lab/lab_internal.h"

struct adopted_node {
    struct engine_container container;
    bool ephemeral; /* as engine_state has it */
    size_t devices; /* the most that it has had since it was started */
};

struct adopted {
    int steward;       /* negative: none */
    json_t *told;      /* by severd, last: GET /v1/adopted */
    json_int_t lapses; /* of that, as far as they are judged */
    struct adopted_node nodes[EXPERIMENT_NODES_MAX];
};

/* adopted.c. Asks severd anew. */
int adopted_refresh(struct lab *lab, struct error *error);
/* What it has told of a node, borrowed; and of that a text, "" when there is none, and the pid. */
json_t *adopted_told(const struct lab *lab, size_t node);
const char *adopted_text(const struct lab *lab, size_t node, const char *key);
pid_t adopted_pid(const struct lab *lab, size_t node);
/* -ECHILD, for a node that is down and runs. */
int adopted_blame_restart(const struct lab *lab, size_t node, struct error *error);

/* site.c. The node is where severd has told from now on. The first call needs a process of one
 * thread, which may change its user namespace. */
int site_take(struct lab *lab, size_t node, struct error *error);
/* As lab_go_to_node. */
int site_enter(const struct lab *lab, size_t node, struct error *error);
/* Whether its process has; false where none is known. */
bool site_has_ended(const struct lab_site *site);
/* With all those before it. */
void site_free(struct lab_site *site);

#endif
