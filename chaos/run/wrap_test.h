/* Gives the test of a wrap the probes and the expectations that follow from its session. */
#ifndef SEVER_CHAOS_RUN_WRAP_TEST_H
#define SEVER_CHAOS_RUN_WRAP_TEST_H

#include "chaos/run/context.h"

struct http_tap;
struct real_cluster;

struct wrap_probe {
    char name[RULESET_NAME_MAX];
    struct text keys; /* This YAML lacks the key `after_write`. */
    bool follows_write;
};

struct wrap_test { /* It begins zeroed. */
    struct http_tap *tap;
    struct text expectations;      /* This YAML follows the file's own expectations. */
    struct text notes;             /* These lines tell the user what the test sends. */
    struct text expectation_notes; /* These follow, and are renewed whenever the test is written. */
    struct wrap_probe probes[EXPERIMENT_PROBES_MAX];
    size_t probe_count;
    bool has_http_probe, repeats_gets;
    bool has_write;          /* The user has sent an HTTP request that changes data. */
    struct text write, read; /* These commands imitate the user's requests, or are empty. */
    uint64_t open_fault_ns;  /* A fault that was never ended has to last this long. */
    node_set probed;
    node_set senders; /* These nodes kept sending to others without any request. */
};

/* Chooses the probes, and looks at the traffic between the nodes. Call it after the faults have
 * ended, while the nodes still run. */
void wrap_test_examine(struct run_context *context, struct real_cluster *cluster);
/* Adds the expectations that the session has demonstrated, and makes a fault longer if one of them
 * needs that. The replay's steps must still have the times of the session. */
void wrap_test_expect(const struct run_context *context, struct experiment *replay,
                      struct text *comments);
void wrap_test_append_probes(const struct wrap_test *test, struct text *out);
/* Returns whether a probe has the key `after_write`. */
bool wrap_test_has_excused_probe(const struct wrap_test *test);
void wrap_test_free(struct wrap_test *test);

/* ---- for the files that implement this header ------------------------------------------------ */

/* Turns the GET requests that the user has sent to these nodes into probes. */
void wrap_test_add_gets(struct run_context *context, struct real_cluster *cluster, node_set nodes);
/* `keys` is the YAML of the request. */
struct wrap_probe *wrap_test_add_probe(struct run_context *context, const char *name,
                                       const char *keys, node_set nodes);
node_set wrap_test_find_senders(const struct run_context *context, struct real_cluster *cluster);
bool wrap_test_shows_shutdown(const struct run_context *context);
/* Returns the bytes that each link has carried, by its name. The caller releases the result. */
json_t *wrap_test_count_bytes(struct real_cluster *cluster);

#endif
