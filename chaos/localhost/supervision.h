/* Decides which programs are *agents*. An agent has no port and supervises one node, as pg_autoctl
 * does with PostgreSQL. This is a pure function of the tree of programs.
 *
 * A test suite or a client may also start one server. An agent therefore needs a *peer*: a program
 * that has started another node, and only that one, through programs with the same names. */
#ifndef SEVER_CHAOS_LOCALHOST_SUPERVISION_H
#define SEVER_CHAOS_LOCALHOST_SUPERVISION_H

#include "chaos/localhost/grouping.h"

struct supervision_program {
    int parent; /* an index in the list, or GROUPING_NONE */
    const char *name;
    int node;         /* the node of which it is a topmost server, or GROUPING_NONE */
    bool is_launcher; /* Neither it nor its ancestors can be agents. A user's shell counts too. */
    bool has_exited;
};

/* Fills in, for each program, the node whose agent it is, or GROUPING_NONE. */
void supervision_compute(const struct supervision_program *programs, int count, int *nodes);

#endif
