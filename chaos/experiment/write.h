/* Writes an experiment file that differs from an existing one, such as replay.yaml. */
#ifndef SEVER_CHAOS_EXPERIMENT_WRITE_H
#define SEVER_CHAOS_EXPERIMENT_WRITE_H

#include "proxy/base/error.h"
#include "proxy/base/text.h"

struct document_node;
struct experiment;
struct experiment_recording;

/* Sets one key of the section `cluster` or `workload`, as in {"workload", "rate", "50"}. */
struct experiment_edit {
    const char *section, *key;
    const char *yaml; /* The value is written as it is. NULL removes the key. */
};

/* Appends a string as YAML, with quotes if it may need them. */
void experiment_write_string(struct text *out, const char *string);
/* Appends a value of a document as one line of YAML. */
void experiment_write_value(const struct document_node *value, struct text *out);

/* Appends an experiment without a random nemesis. Its cluster and workload are those of `text`,
 * which is the file that `experiment` was read from, with the edits applied. Everything else comes
 * from `experiment`: the other top-level keys, the steps and expectations. The caller may pass a
 * shallow copy in which it has changed these. Comments are lost, and aliases are expanded. */
[[nodiscard]]
int experiment_write(const char *text, size_t length, const struct experiment *experiment,
                     const struct experiment_edit *edits, size_t edit_count, struct text *out,
                     struct error *error);

/* Appends an experiment that has only the name, the variables and the cluster of `text`, and no
 * load. `cluster` is the result of experiment_parse_cluster, and decides the expectations. */
[[nodiscard]]
int experiment_write_without_load(const char *text, size_t length, const struct experiment *cluster,
                                  struct text *out, struct error *error);

/* Appends the part of `text` that decides what a run does, with the variables, the duration and
 * the network of `experiment`. Comments, layout and the order of the top-level keys do not affect
 * the result, and it is its own canonical form. It lacks the seed, the paths and the like. */
[[nodiscard]]
int experiment_write_canonical(const char *text, size_t length, const struct experiment *experiment,
                               struct text *out, struct error *error);
/* Appends the key `steps` of the section `virtual`, unless the recording is empty. */
void experiment_write_recording(const struct experiment_recording *recording, struct text *out);
/* Appends the canonical form with those keys, except for `virtual` and `expected`. */
[[nodiscard]]
int experiment_write_exact(const struct text *source, const struct experiment *experiment,
                           struct text *out, struct error *error);

#endif
