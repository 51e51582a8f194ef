/* The steps travel as their length, a line with one mark for each step, and an experiment. */
#include "chaos/run/guest/virtual_branch.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/experiment/write.h"
#include "chaos/virtual/layout.h"

enum { NUMBER_WIDTH = 10, OMITTED = '-', KEPT = '+' };

json_t *virtual_branch_encode_place(const struct experiment *experiment)
{
    return json_sprintf("%0*zu", NUMBER_WIDTH, branch_find(&experiment->virtual.recording));
}

void virtual_branch_append_steps(const struct experiment *experiment, const char *canonical,
                                 struct text *out)
{
    struct experiment recorded = experiment_use_recording(experiment);
    struct text text = {0};
    if (!branch_find(&experiment->virtual.recording))
        return;
    /* As in the canonical form, these keys must not affect the history. */
    recorded.assignments = recorded.arguments = recorded.requirements =
        (struct experiment_words){0};
    recorded.paths[PATHS_FILES] = NULL;
    recorded.failure.is_recorded = false;
    for (size_t i = 0; i < recorded.step_count; i++)
        text_append(&text, "%c", recorded.steps[i].is_omitted ? OMITTED : KEPT);
    text_append(&text, "\n");
    (void)experiment_write(canonical, strlen(canonical), &recorded, NULL, 0, &text,
                           &(struct error){0});
    text_append(out, "%0*zu%s", NUMBER_WIDTH, text.length, text_get(&text));
    text_free(&text);
}

/* ---- in the guest ---------------------------------------------------------------------------- */

static bool is_unread;

/* Buffered input would reach into the late request, whose size depends on the user's paths. */
static char *read_exactly(size_t length)
{
    char *bytes = memory_allocate_zeroed(length + 1, 1);
    for (size_t done = 0; done < length;) {
        ssize_t count =
            TEMP_FAILURE_RETRY(read(GUEST_FD_LATE_REQUEST, bytes + done, length - done));
        if (count <= 0)
            break;
        done += (size_t)count;
    }
    return bytes;
}

static char *read_steps(void)
{
    char *length = read_exactly(NUMBER_WIDTH), *steps = read_exactly(strtoul(length, NULL, 10));
    free(length);
    is_unread = false;
    return steps;
}

/* The experiment becomes the owner of the steps, to which the run's records point. */
static struct experiment_recording load(void *context)
{
    struct experiment *experiment = context, recorded;
    char *marks = read_steps();
    const char *text = strchrnul(marks, '\n');
    if (experiment_parse_derived(text, strlen(text), "steps", experiment, &recorded) == 0) {
        for (size_t i = 0; i < recorded.step_count; i++) {
            recorded.steps[i].is_omitted = marks[i] == OMITTED;
            recorded.steps[i].line = experiment->nemesis.line;
        }
        experiment->virtual.recording = experiment_record(&recorded);
        recorded.steps = NULL;
        recorded.step_count = 0;
        experiment_free(&recorded);
    }
    free(marks);
    return experiment->virtual.recording;
}

static void become_replay(void *context, uint64_t duration_ns)
{
    struct experiment *experiment = context;
    experiment->nemesis = (struct experiment_nemesis){.spared = experiment->nemesis.spared};
    experiment->duration_ns = duration_ns;
}

struct nemesis_branch virtual_branch_open(const char *place, struct experiment *experiment)
{
    struct nemesis_branch branch = {strtoul(place, NULL, 10), experiment, load, become_replay};
    is_unread = branch.fault > 0;
    return branch;
}

void virtual_branch_skip(void)
{
    if (is_unread)
        free(read_steps());
}
