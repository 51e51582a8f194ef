/* The versions of the experiment format. Every file that Sever writes states its version in the key
 * `format`, so that it keeps its meaning when a default changes. Other files have the current one.
 *
 * In format 1, a power loss only kills, follows the first disk model and is not aimed by the seed,
 * and clients do not read keys back. The releases that wrote it did not state a version. Their
 * files are recognized by `replay: true` or by the comment with which they begin.
 *
 * Before format 3, the default kinds of the random nemesis break no connections. Before format 4,
 * an image's entry point is not PID 1, so that a step can send it any signal. Before format 5,
 * virtual time stalls no threads, and before format 6, the user's commands do not shorten the
 * stalls. */
#ifndef SEVER_CHAOS_EXPERIMENT_FORMAT_H
#define SEVER_CHAOS_EXPERIMENT_FORMAT_H

#include <stdbool.h>

#include "proxy/base/text.h"

enum { EXPERIMENT_FORMAT = 6, FORMAT_WITH_STALLS = 5, FORMAT_WITH_SHORT_STALLS = 6 };

#define FORMAT_REPLAY_HEADER "# These are the steps of one run, as they happened."
#define FORMAT_VIRTUAL_HEADER "# This experiment repeats one run in virtual time."
#define FORMAT_SHRUNK_HEADER "# Sever shrank a failed run to this experiment."

struct document_node;
struct experiment;
struct reader;

bool format_has_header(const char *text, size_t length);
/* Reads the key `format`. It comes first, because a newer file may have unknown keys. */
int format_read(const struct reader *reader, const struct document_node *root);
/* Settles the version of a file that states none. Its nemesis must have been read. */
void format_infer(struct experiment *experiment);
/* Appends a sentence about the older rules that apply, unless the format is the current one. */
void format_describe(const struct experiment *experiment, struct text *out);

#endif
