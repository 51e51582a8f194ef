/* Provides in-process nodes for every workload, and runs them in virtual time.
 *
 * --bin selects their behaviour: "right", "wrong" (the workload's typical bug), or another name
 * that is passed to is() below. A node takes 0.1 ms per message. */
#ifndef SEVER_TESTS_UNIT_CHAOS_MAELSTROM_NODES_H
#define SEVER_TESTS_UNIT_CHAOS_MAELSTROM_NODES_H

#include <errno.h>

#include "chaos/maelstrom/world.h"
#include "tests/lib/test.h"

enum { KEYS = 4096, PENDING = 256, STEP_NS = 100000, TICK_NS = 500000000 };

struct job { /* a message to a node */
    struct node *node;
    struct job *older;
    char *line;
    struct raw src, body, steps; /* `steps` holds a transaction's remaining steps. */
    struct text done;
    int64_t sum;
};

struct node {
    size_t index;
    bool paused;
    struct clock_shift clock;
    int64_t count;
    struct job *pending[PENDING]; /* indexed by the msg_id of the request that the job awaits */
    struct text values[KEYS];     /* ",1,2" */
    int64_t lengths[KEYS];
    struct text own, all;                   /* set elements, in the same format */
    size_t sent_bytes[MAELSTROM_NODES_MAX]; /* how much of `own` each peer has */
};

struct rig {
    struct maelstrom_options options;
    struct maelstrom *test;
    struct sim_events events;
    struct node *nodes;
    struct job *jobs;
    char *words;
    struct text screen, json;
};
extern struct rig rig;

/* Falsifies responses in the next test. After `spared` requests of this type, the responses have
 * these members instead. An empty string suppresses the response. */
struct lie {
    const char *type, *members;
    size_t spared, times;
};
extern struct lie lie;

bool has_type(struct raw body, const char *type);
int64_t number_in(struct raw body, const char *member);
__attribute__((format(printf, 3, 4))) void send_message(struct node *node, struct raw dest,
                                                        const char *format, ...);

/* The last duplicate member wins, so a forwarded body can override its type or ID. */
#define MEMBERS(body) (int)(body).length - 2, (body).at + 1
#define REPLY(job, format, ...)                                                                    \
    send_message((job)->node, (job)->src,                                                          \
                 "\"type\":\"%.*s_ok\"" format ",\"in_reply_to\":%" PRId64,                        \
                 RAW_PRINT(raw_inside(raw_member((job)->body, "type"))), __VA_ARGS__,              \
                 number_in((job)->body, "msg_id"))
#define ASK(job, dest, format, ...)                                                                \
    send_message((job)->node, raw_of(dest), format ",\"msg_id\":%" PRId64, __VA_ARGS__,            \
                 await_answer(job))

int64_t await_answer(struct job *job);

/* ---- dispatch -------------------------------------------------------------------------------- */

int rig_end(void **state);
int rig_parse(const char *line, struct error *error);
void rig_begin(const char *line);
enum maelstrom_verdict rig_finish(void);
void assert_shown(const char *part);

/* Runs a test with this command line. Its state stays in `rig` until the next call. */
__attribute__((format(printf, 3, 4))) void expect(enum maelstrom_verdict verdict, const char *shown,
                                                  const char *format, ...);

#endif
