/* These are the functions that engine.ts calls. WebAssembly has no YAML parser here, so an
 * experiment arrives as a document tree, one value at a time. From there on, the code is that of
 * `sever sim`. A returned text is valid until the next call. Times are milliseconds since the
 * clients started. */
#include <math.h>
#include <stdlib.h>

#include "chaos/experiment/document.h"
#include "chaos/experiment/experiment.h"
#include "chaos/sim/json.h"
#include "chaos/sim/recording.h"
#include "examples/raftkv/core/raft.h"
#include "proxy/base/array.h"

#define EXPORT(name) __attribute__((export_name(#name)))

struct run {
    struct document document;
    char **arguments;
    size_t argument_count;
    struct experiment experiment;
    struct recording recording;
};

static struct text answer;

static struct text *new_response(void)
{
    text_clear(&answer);
    return &answer;
}

/* ---- making a run ---------------------------------------------------------------------------- */

/* Allocates a string of `length` bytes. add_value or add_argument then takes ownership. */
EXPORT(allocate) char *allocate(size_t length)
{
    return memory_allocate_zeroed(length + 1, 1);
}

EXPORT(create) struct run *create(void)
{
    return memory_allocate_zeroed(1, sizeof(struct run));
}

/* `parent` is NULL for the root. A map takes keys and values alternately. */
EXPORT(addValue)
struct document_node *add_value(struct run *run, struct document_node *parent,
                                enum document_kind kind, char *text)
{
    struct document_node *node = document_add(&run->document, kind);
    node->text = text;
    if (parent)
        document_append(parent, node);
    else
        run->document.root = node;
    return node;
}

EXPORT(addArgument) void add_argument(struct run *run, char *text)
{
    ARRAY_APPEND(run->arguments, run->argument_count, text);
}

/* Simulates the run. Returns an error message, or "" on success. */
EXPORT(play) const char *play(struct run *run)
{
    static char why[ERROR_PLACE_MAX + ERROR_MESSAGE_MAX];
    struct error error = {0};
    if (experiment_read(&run->document, "", &run->experiment, &error) < 0) {
        error.place[0] = '\0'; /* The document has no line numbers. */
        return error_text(&error, why, sizeof(why));
    }
    struct sim_setup setup = {.experiment = &run->experiment,
                              .seed = run->experiment.seed,
                              .arguments = run->arguments,
                              .argument_count = run->argument_count};
    return recording_make(&run->recording, &setup, &error) < 0
               ? error_text(&error, why, sizeof(why))
               : "";
}

EXPORT(destroy) void destroy(struct run *run)
{
    recording_free(&run->recording);
    experiment_free(&run->experiment);
    document_free(&run->document);
    for (size_t i = 0; i < run->argument_count; i++)
        free(run->arguments[i]);
    free(run->arguments);
    free(run);
}

/* ---- queries --------------------------------------------------------------------------------- */

/* Converts milliseconds to simulator time, clamped to the run. */
static uint64_t to_ns(const struct run *run, double ms)
{
    double ns = rint(ms * NS_PER_MS) + (double)run->recording.result.start_ns;
    return (uint64_t)fmin(fmax(ns, SIM_BEGIN_NS), (double)run->recording.end_ns);
}

EXPORT(bugs) const char *bugs(void)
{
    sim_json_open(new_response(), NULL, '[');
    for (unsigned i = 0; raft_bug_name(i); i++)
        sim_json_string(&answer, NULL, raft_bug_name(i));
    sim_json_close(&answer, ']');
    return text_get(&answer);
}

EXPORT(summary) const char *summary(const struct run *run)
{
    recording_write_summary(&run->recording, new_response());
    return text_get(&answer);
}

EXPORT(state) const char *state(const struct run *run, double at)
{
    recording_write_state(&run->recording, to_ns(run, at), new_response());
    return text_get(&answer);
}

EXPORT(messages) const char *messages(const struct run *run, double from, double until)
{
    recording_write_messages(&run->recording, to_ns(run, from), to_ns(run, until), new_response());
    return text_get(&answer);
}

EXPORT(operations) const char *operations(const struct run *run, double from, double until)
{
    recording_write_operations(&run->recording, to_ns(run, from), to_ns(run, until),
                               new_response());
    return text_get(&answer);
}

EXPORT(verdict) const char *verdict(const struct run *run, double at)
{
    recording_write_verdict(&run->recording, to_ns(run, at), new_response());
    return text_get(&answer);
}

EXPORT(history) const char *history(const struct run *run)
{
    history_write(&run->recording.result.history, new_response());
    return text_get(&answer);
}

EXPORT(seek) double seek(const struct run *run, double at, bool forward, bool by_message)
{
    uint64_t ns = recording_seek(&run->recording, to_ns(run, at), forward, by_message);
    return ((double)ns - (double)run->recording.result.start_ns) / NS_PER_MS;
}
