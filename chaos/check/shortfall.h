/* A shortfall is a lack of service after the faults, about which the run's own baseline says too
 * little. A control run without faults shows whether it is normal (chaos/verdict/shortfalls.h). */
#ifndef SEVER_CHAOS_CHECK_SHORTFALL_H
#define SEVER_CHAOS_CHECK_SHORTFALL_H

#include "chaos/experiment/limits.h"
#include "chaos/experiment/node_set.h"
#include "chaos/history/history.h"

enum { CHECK_COMMAND_NAME_MAX = 64, CHECK_SHORTFALL_TEXT_MAX = 320 };

/* The requests of one kind in a baseline. */
struct check_usual {
    uint64_t answered, failed;
    uint64_t blocked; /* These could not be sent, because the client was still waiting. */
    uint64_t stuck;   /* For these of them, the client was waiting in vain. */
    uint64_t bursts;  /* The failures came in this many series. */
};
void check_usual_add(struct check_usual *sum, const struct check_usual *more);
/* Returns the share of the requests that failed or, for the pace, that slow answers held back. */
double check_usual_share(const struct check_usual *usual, bool is_pace);

struct check_shortfall {
    char probe[HISTORY_KEY_MAX]; /* It is empty if the service is the clients' reads or writes. */
    bool writes, is_pace;
    bool is_violation; /* Otherwise a control run can only clear it. */
    /* `node` had an outage if at least `servers` of the candidates usually serve, and if the usual
     * share of failures is below `excuse`. */
    node_set candidates;
    size_t servers, node;
    double excuse;
    uint64_t from_ns;
    char summary[CHECK_SHORTFALL_TEXT_MAX];
    /* Instead, this node has exited with status 0. It may be a job that has done its work. */
    bool has_finished;
    /* Instead, this node has stopped sending data to the only candidate. The second time counts
 * from the end of the load. */
    bool is_silent;
    uint64_t silent_ns, watched_ns;
    node_set left_down;    /* These nodes may explain that, so the control run kills them, */
    uint64_t left_down_ns; /* at this time. */
    /* Instead, this named command has worked on this node at this time, but does so no longer. */
    char command[CHECK_COMMAND_NAME_MAX];
    uint64_t command_at_ns;
};

/* A control run watches the links that were silent, for as long after its load as the first run. */
struct check_silent_links {
    node_set receivers[EXPERIMENT_NODES_MAX];
    uint64_t watched_ns;
};

enum { CHECK_SHORTFALLS_MAX = 16 };
struct check_shortfalls {
    struct check_shortfall items[CHECK_SHORTFALLS_MAX];
    size_t count;
    bool has_more;  /* There was no room for some, so no control run can clear them all. */
    uint64_t at_ns; /* The first one began at this time, unless that is unknown and 0. */
    size_t node;    /* It concerns this node. */
    char summary[CHECK_SHORTFALL_TEXT_MAX]; /* It describes that one. */
};

/* Keeps only the worse one of two that ask the same question. */
void check_shortfalls_add(struct check_shortfalls *all, const struct check_shortfall *shortfall);
/* Adds those of `more`, and takes their description unless `all` has one. */
void check_shortfalls_merge(struct check_shortfalls *all, const struct check_shortfalls *more);

#endif
