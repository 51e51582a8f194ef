/* The version of the experiment format. Every file that Sever writes states it in the key `format`,
 * so that an older release can refuse the file. The key never changes how a run is judged. */
#ifndef SEVER_CHAOS_EXPERIMENT_FORMAT_H
#define SEVER_CHAOS_EXPERIMENT_FORMAT_H

#include "proxy/base/text.h"

enum { EXPERIMENT_FORMAT = 11 };

#define FORMAT_REPLAY_HEADER "# These are the steps of one run, as they happened."
#define FORMAT_VIRTUAL_HEADER "# This experiment repeats one run in virtual time."
#define FORMAT_SHRUNK_HEADER "# Sever shrank a failed run to this experiment."

struct document_node;
struct reader;

/* Refuses a file of a newer format. This comes first, because such a file may have unknown keys. */
[[nodiscard]]
int format_check(const struct reader *reader, const struct document_node *root);
/* Appends the text of a new experiment, with the current version after its opening comment. */
void format_append_stated(const char *text, struct text *out);

#endif
