#include "chaos/run/old_replay.h"

#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/report/report.h"
#include "chaos/run/guest/virtual_record.h"
#include "chaos/verdict/result.h"
#include "proxy/base/text_file.h"

static bool read_beside(const char *file, const char *name, size_t limit, struct text *content)
{
    const char *slash = strrchr(file, '/');
    struct text path = {0};
    text_append(&path, "%.*s%s", slash ? (int)(slash + 1 - file) : 0, file, name);
    int code = text_file_read(text_get(&path), limit, content, &(struct error){0});
    text_free(&path);
    return code == 0;
}

static bool has_succeeded(const char *file, const struct experiment *replay)
{
    struct text text = {0};
    if (strcmp(basename(file), "replay.yaml") == 0)
        read_beside(file, "journal.json", REPORT_FILE_MAX, &text);
    json_t *journal = json_loads(text_get(&text), JSON_ALLOW_NUL, NULL);
    struct run_result run = run_result_decode(json_object_get(journal, "verdict"));
    bool succeeded =
        run.expectation_count && run.seed == replay->seed && !run_result_find_failure(&run, NULL);
    run_result_free(&run);
    json_decref(journal);
    text_free(&text);
    return succeeded;
}

/* Only the steps are taken, because the user may have changed the rest of the replay. */
static void take_recording(const char *file, struct experiment *replay)
{
    struct text text = {0};
    struct experiment timeline = {0};
    if (read_beside(file, VIRTUAL_TIMELINE_FILE, EXPERIMENT_TEXT_MAX, &text) &&
        experiment_parse(text_get(&text), text.length, VIRTUAL_TIMELINE_FILE, &timeline,
                         &(struct error){0}) == 0 &&
        timeline.upgrade.is_unversioned_replay && timeline.seed == replay->seed &&
        strcmp(timeline.name, replay->name) == 0) {
        replay->virtual.recording = experiment_record(&timeline);
        timeline.steps = NULL;
        timeline.step_count = 0;
    }
    experiment_free(&timeline);
    text_free(&text);
}

void old_replay_complete(const char *file, struct experiment *replay)
{
    if (!replay->upgrade.is_unversioned_replay)
        return;
    if (has_succeeded(file, replay))
        replay->failure.is_recorded = false;
    if (replay->nemesis.is_random && !replay->virtual.recording.duration_ns)
        take_recording(file, replay);
}
