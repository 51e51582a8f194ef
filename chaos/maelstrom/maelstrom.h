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
    MAELSTROM_WAITING_BYTES_MAX = 256 << 20, /* of messages that no node has read yet */
    MAELSTROM_STORED_BYTES_MAX = 256 << 20,  /* in all services */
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
    /* A line for its standard input, with the newline. A paused node gets them too. */
    void (*deliver)(void *context, size_t node, const char *line, size_t length);
    void (*log)(void *context, const char *line); /* what is going on, for people; may be NULL */
    /* Sets its wall clock, which outlasts a kill. Only --nemesis clock needs it. */
    void (*shift)(void *context, size_t node, const struct clock_rule *rule);
};

struct maelstrom;

/* options: borrowed. Its time begins at 0. */
struct maelstrom *maelstrom_create(const struct maelstrom_options *options,
                                   const struct maelstrom_hooks *hooks);
void maelstrom_destroy(struct maelstrom *test);

/* Does all that is due until then. Returns when more will be. */
uint64_t maelstrom_advance(struct maelstrom *test, uint64_t now_ns);
bool maelstrom_is_over(const struct maelstrom *test);
/* A line that a node wrote, any bytes, without the newline. Advance first, to a time at which it
 * had been written: an answer that is dated too early can look wrong. */
void maelstrom_take_line(struct maelstrom *test, size_t node, const char *line, size_t length);
/* The test can't go on, because of this node or MAELSTROM_NO_NODE. The first reason counts. */
void maelstrom_crash(struct maelstrom *test, size_t node, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
size_t maelstrom_crashed_node(const struct maelstrom *test);
/* Told beside the verdict: of each format the first, and how many there were. */
void maelstrom_warn(struct maelstrom *test, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Once, when it is over. */
enum maelstrom_verdict maelstrom_check(struct maelstrom *test);

/* After that, each appends: */
void maelstrom_write_screen(const struct maelstrom *test, struct text *out);
void maelstrom_write_json(const struct maelstrom *test, struct text *out);
void maelstrom_write_operations(const struct maelstrom *test, struct text *out); /* JSON lines */
void maelstrom_write_messages(const struct maelstrom *test, struct text *out);
/* For `sever check`; nothing unless it is of registers or transactions. */
void maelstrom_write_history(const struct maelstrom *test, struct text *out);

#endif
