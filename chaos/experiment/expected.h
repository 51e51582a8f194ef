/* The key `expected`, which names the known failures of an experiment for `sever test`. */
#ifndef SEVER_CHAOS_EXPERIMENT_EXPECTED_H
#define SEVER_CHAOS_EXPERIMENT_EXPECTED_H

#include <stdbool.h>

#include "chaos/experiment/template.h"

struct experiment_expected {
    bool fails;
    bool is_list;                     /* No other expectation may fail. */
    struct experiment_words failures; /* the texts of expectations; without any, all are meant */
    bool may_pass;                    /* All entries of the list begin with "may fail". */
};

struct document_node;
struct experiment;
struct reader;

[[nodiscard]]
int experiment_read_expected(const struct reader *reader, const struct document_node *node);
/* Returns how many entries of the key name the expectation with this text. */
size_t experiment_expected_names(const struct experiment_expected *expected, const char *text);

#endif
