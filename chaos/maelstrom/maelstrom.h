/* This pure module tests nodes that speak Maelstrom's protocol. It provides the network, services,
 * clients, faults and verdict, and the caller supplies the time and the nodes' output. live/ uses
 * processes and real time. In virtual time, a seed reproduces a test exactly. */
#ifndef SEVER_CHAOS_MAELSTROM_MAELSTROM_H
#define SEVER_CHAOS_MAELSTROM_MAELSTROM_H

#include "chaos/maelstrom/options.h"

enum maelstrom_verdict { /* Maelstrom's exit codes */
                         MAELSTROM_VALID = 0,
                         MAELSTROM_INVALID = 1,
                         MAELSTROM_UNKNOWN = 2,
                         MAELSTROM_BAD_ARGUMENTS = 254,
                         MAELSTROM_CRASHED = 255,
};

enum {
    MAELSTROM_LINE_BYTES_MAX = 16 << 20,
    MAELSTROM_WAITING_BYTES_MAX = 256 << 20, /* the limit for unread messages */
    MAELSTROM_STORED_BYTES_MAX = 256 << 20,  /* the limit for all services together */
};
#define MAELSTROM_NO_NODE SIZE_MAX

enum maelstrom_order {
    MAELSTROM_DO_START,
    MAELSTROM_DO_KILL,
    MAELSTROM_DO_PAUSE,
    MAELSTROM_DO_RESUME
};

/* Called from maelstrom_advance; they may call maelstrom_take_line and maelstrom_crash. */
struct maelstrom_hooks {
    void *context;
    void (*order)(void *context, size_t node, enum maelstrom_order order);
    /* Delivers a line, including its newline, to a node's standard input, even if it is paused. */
    void (*deliver)(void *context, size_t node, const char *line, size_t length);
    void (*log)(void *context, const char *line); /* prints progress; may be NULL */
    /* Sets a node's wall clock, which survives a restart. Only --nemesis clock needs this hook. */
    void (*shift)(void *context, size_t node, const struct clock_rule *rule);
};

struct maelstrom;

/* Creates a test whose time starts at 0. The options must outlive it. */
struct maelstrom *maelstrom_create(const struct maelstrom_options *options,
                                   const struct maelstrom_hooks *hooks);
void maelstrom_destroy(struct maelstrom *test);

/* Runs all events that are due by now_ns, and returns the time of the next one. */
uint64_t maelstrom_advance(struct maelstrom *test, uint64_t now_ns);
bool maelstrom_is_over(const struct maelstrom *test);
/* Handles a line of a node's output, which may hold any bytes and excludes the newline. First
 * advance the test to a time after the line was written, because a response with too early a
 * timestamp can look like a violation. */
void maelstrom_take_line(struct maelstrom *test, size_t node, const char *line, size_t length);
/* Aborts the test and blames `node`, which may be MAELSTROM_NO_NODE. The first reason is kept. */
void maelstrom_crash(struct maelstrom *test, size_t node, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
size_t maelstrom_crashed_node(const struct maelstrom *test);
/* Adds a warning to the results. For each format, only the first message and a count are kept. */
void maelstrom_warn(struct maelstrom *test, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Computes the verdict. Call it once, after the test is over. */
enum maelstrom_verdict maelstrom_check(struct maelstrom *test);

/* These functions append the results to `out`. Call maelstrom_check first. */
void maelstrom_write_screen(const struct maelstrom *test, struct text *out);
void maelstrom_write_json(const struct maelstrom *test, struct text *out);
void maelstrom_write_operations(const struct maelstrom *test, struct text *out); /* JSON lines */
void maelstrom_write_messages(const struct maelstrom *test, struct text *out);
/* Appends the history for `sever check`. Only register and transaction workloads have one. */
void maelstrom_write_history(const struct maelstrom *test, struct text *out);

#endif
