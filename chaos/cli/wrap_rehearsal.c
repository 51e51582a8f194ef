#include "chaos/cli/wrap_rehearsal.h"

#include <errno.h>
#include <stdlib.h>

#include "chaos/search/children.h"
#include "chaos/terminal/signals.h"
#include "proxy/base/monotonic.h"

#define REHEARSAL_NS (30 * NS_PER_S)

struct rehearsal {
    struct run_options options;
    bool has_passed;
};

static uint64_t plan(void *context, uint64_t number, size_t running)
{
    (void)context;
    (void)running;
    return number == 0 ? REHEARSAL_NS : 0;
}

static struct run_result work(void *context, uint64_t number)
{
    const struct rehearsal *rehearsal = context;
    (void)number;
    return run_once(&rehearsal->options);
}

static bool take(void *context, struct child_result *child)
{
    struct rehearsal *rehearsal = context;
    rehearsal->has_passed = verdict_of_run(&child->run) == VERDICT_PASS;
    return true;
}

int wrap_rehearse(const struct wrap *wrap, const json_t *survey, struct error *error)
{
    struct text out = {0};
    json_t *whole =
        json_pack("{s:i, s:s, s:s, s:[s, s]}", "format", EXPERIMENT_FORMAT, "name", "rehearsal",
                  "duration", "1s", "expect", "no node crashes", "if tested, serves again");
    json_object_update(whole, json_object_get(survey, "experiment"));
    char *text = memory_must(json_dumps(whole, 0));
    text_append(&out, "%s/rehearsal", wrap->run.directory);
    struct rehearsal rehearsal = {.options = {.file = wrap->options.file,
                                              .text = text,
                                              .out = out.data,
                                              .results = wrap->run.absolute,
                                              .is_child = true}};
    wrap_print_line("", "Starting the stack once, to try the client of its store.");
    fflush(stdout);
    children_run(&(struct planner){
        .context = &rehearsal, .next = plan, .work = work, .take = take, .jobs = 1});
    int code = 0;
    if (signals_count())
        code = error_set(error, -ECANCELED, "interrupted");
    else if (!rehearsal.has_passed)
        code = error_set(error, -EIO, "the store's client has failed: see %s", out.data);
    text_free(&out);
    free(text);
    json_decref(whole);
    return code;
}
