/* Makes the file of a recorded test from the played steps:
 *
 * 1. It waits for the role that the nodes have reported, if they call their leader otherwise.
 * 2. It keeps the written expectations, except for checks, which belong to the file's own timeline,
 *    and those about the data of an unknown store that got no load. At least one remains.
 * 3. It also expects what the session has demonstrated (recorded_expect.c).
 * 4. Its faults keep their lengths, but idle time is shortened.
 * 5. A step that a timeline cannot have, or that had no effect, becomes a comment. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/draft/internal.h"
#include "chaos/draft/yaml.h"
#include "chaos/experiment/expect/optional.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/step/external.h"
#include "chaos/experiment/write.h"
#include "chaos/nemesis/roles.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"

#define BASELINE_NS (3 * NS_PER_S)
#define PAUSE_NS (15 * NS_PER_S) /* the longest time without a fault before a step */
#define LAST_NS (60 * NS_PER_S)  /* how long a fault that was never ended lasts at most */
#define QUIET_NS (3 * NS_PER_S)

/* The session may have had roles that its test lacks, and the test may have clients of its own. */
struct experiment recorded_begin_replay(const struct recorded_session *session)
{
    const struct experiment_cluster *test = &session->written->cluster;
    struct experiment replay = *session->experiment;
    replay.cluster.leader_line = test->leader_line;
    if (session->has_other_requests)
        replay.system_file = session->written->system_file;
    if (session->has_other_requests && !session->has_load) {
        replay.cluster.clientless = test->clientless;
        replay.cluster.non_voters = test->non_voters;
        replay.cluster.unqueried = test->unqueried;
    }
    return replay;
}

static bool choose_leader(const struct recorded_session *session, struct recorded_test *test,
                          struct experiment *replay)
{
    static const char *const synonyms[] = {"leader", "master", "primary"};
    const struct observations *observed = session->observed;
    const char *chosen = NULL;
    for (size_t i = 0; i < observed->role_count; i++) {
        const char *role = observed->roles[i].role;
        if (experiment_is_leader_role(&replay->cluster, role))
            return false;
        for (size_t k = 0; k < sizeof(synonyms) / sizeof(synonyms[0]); k++)
            chosen = strcasecmp(role, synonyms[k]) == 0 ? role : chosen;
    }
    if (!chosen || strcmp(replay->cluster.leader_line ?: "", "role:leader") != 0)
        return false;
    snprintf(test->leader_line, sizeof(test->leader_line), "role:%s", chosen);
    replay->cluster.leader_line = test->leader_line;
    return true;
}

static void leave_out_steps(struct experiment *replay, struct text *comments)
{
    size_t count = 0;
    for (size_t i = 0; i < replay->step_count; i++) {
        const struct experiment_step *step = &replay->steps[i];
        if (count < EXPERIMENT_STEPS_MAX && step_can_be_written(replay, step))
            replay->steps[count++] = *step;
        else
            plain_append_line(comments, "# A timeline cannot have this step: %s", step->text);
    }
    replay->step_count = count;
}

/* Returns the record of a fault that has had no effect and has changed no node's state, or NULL.
 * The step of a replay shares its groups with the record that it was copied from. */
static const struct nemesis_record *find_futile_record(const struct observations *observed,
                                                       const struct experiment_step *step)
{
    if (!step->groups || !(step_changes_network(step->action) || step_is_setting(step->action)))
        return NULL;
    for (size_t i = 0; i < observed->record_count; i++) {
        const struct nemesis_record *record = &observed->records[i];
        if (record->proof == NEMESIS_UNPROVED && record->named &&
            record->named->groups == step->groups)
            return record;
    }
    return NULL;
}

static bool ends_one_of(const struct experiment_step *end, const struct experiment_step *steps,
                        size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (step_is_ended_by(&steps[i], end))
            return true;
    return false;
}

/* Every fault of a timeline must have an effect, so a test with these faults could not run. */
static void comment_out_futile_steps(const struct observations *observed, struct experiment *replay,
                                     struct text *comments)
{
    struct text line = {0};
    size_t count = 0;
    for (size_t i = 0; i < replay->step_count; i++) {
        const struct experiment_step *step = &replay->steps[i];
        const struct nemesis_record *record = find_futile_record(observed, step);
        bool has_lost_fault = count < i && step_ends_by_name(step->action) && step->name[0] &&
                              !ends_one_of(step, replay->steps, count);
        if (!record && !has_lost_fault) {
            replay->steps[count++] = *step;
            continue;
        }
        if (record)
            plain_append_line(comments, "# This step is left out, because it had no effect: %s",
                              record->evidence ?: "none was observed");
        text_clear(&line);
        step_format(step, &line);
        plain_append_line(comments, "#  - %s", text_get(&line));
    }
    replay->step_count = count;
    text_free(&line);
}

static uint64_t round_up(uint64_t time_ns, uint64_t unit_ns)
{
    return (time_ns + unit_ns - 1) / unit_ns * unit_ns;
}

/* Faults keep their lengths. The run goes on until the longest deadline has passed. */
static void shorten_idle_time(struct experiment *replay, uint64_t length_ns)
{
    uint64_t busy_ns = 0, last_ns = 0, quiet_ns = 0;
    int64_t shift_ns = 0;
    for (size_t i = 0; i < replay->step_count; i++) {
        struct experiment_step *step = &replay->steps[i];
        uint64_t end_ns = step_find_end_ns(replay->steps, replay->step_count, i);
        /* Open ports do not show whether a launcher's servers have formed their cluster. */
        uint64_t pause_ns = i == 0 && replay->cluster.localhost ? LAST_NS : PAUSE_NS;
        if (i == 0 && step->at_ns < BASELINE_NS)
            shift_ns = (int64_t)(BASELINE_NS - step->at_ns);
        else if (step->at_ns > busy_ns && step->at_ns - busy_ns > pause_ns)
            shift_ns -= (int64_t)(step->at_ns - busy_ns - pause_ns);
        busy_ns = end_ns > busy_ns ? end_ns : busy_ns;
        last_ns = step->at_ns + step->for_ns > last_ns ? step->at_ns + step->for_ns : last_ns;
        step->at_ns += (uint64_t)shift_ns;
    }
    for (size_t i = 0; i < replay->expectation_count; i++)
        if (replay->expectations[i].within_ns > quiet_ns)
            quiet_ns = replay->expectations[i].within_ns;
    length_ns = length_ns < last_ns + LAST_NS ? length_ns : last_ns + LAST_NS;
    last_ns += quiet_ns + QUIET_NS;
    last_ns = busy_ns == UINT64_MAX && length_ns > last_ns ? length_ns : last_ns;
    replay->duration_ns = round_up(last_ns + (uint64_t)shift_ns, NS_PER_S);
}

/* An unknown store may lose writes by design, and only a load shows whether it does. */
static bool is_undemonstrated(const struct recorded_session *session,
                              const struct experiment_expectation *expectation)
{
    return session->has_other_requests && !session->has_load &&
           session->written->cluster.client.calibrates &&
           expectation_type_of(expectation->kind)->concerns_data == EXPECTATION_YES;
}

static void keep_expectations(const struct recorded_session *session, struct recorded_test *test,
                              struct experiment *replay)
{
    replay->expectations = NULL;
    replay->expectation_count = 0;
    for (size_t i = 0; i < session->written->expectation_count; i++) {
        const struct experiment_expectation *expectation = &session->written->expectations[i];
        if (is_undemonstrated(session, expectation))
            text_append(&test->expectation_notes,
                        "The test does not expect '%s', because the session did not check that. "
                        "Add it to the file, or wrap with --load.\n",
                        optional_skip_prefix(expectation->text));
        else if (expectation_type_of(expectation->kind)->input != INPUT_CHECKS)
            ARRAY_APPEND(replay->expectations, replay->expectation_count, *expectation);
    }
}

/* The user's own load may give a fault an effect that it lacked in the session. */
static bool has_untried_load(const struct recorded_session *session)
{
    const struct experiment *test = session->written;
    bool is_chosen_by_sever =
        session->has_other_requests && !test->cluster.client.calibrates && !test->probe_count;
    return !session->has_load && !test->workload.is_absent && !is_chosen_by_sever;
}

static struct demonstrated make_test(const struct recorded_session *session,
                                     struct recorded_test *test, struct experiment *replay,
                                     struct text *comments)
{
    const struct experiment *written = session->written;
    const struct observations *observed = session->observed;
    replay->failure.is_recorded = false; /* It has other times, so it repeats no run exactly. */
    replay->workload = written->workload;
    replay->probes = written->probes;
    replay->probe_count = written->probe_count;
    text_clear(&test->expectation_notes);
    keep_expectations(session, test, replay);
    if (!replay->expectation_count) /* The run has one instead. */
        ARRAY_APPEND(replay->expectations, replay->expectation_count,
                     session->experiment->expectations[0]);
    size_t count = replay->step_count;
    struct demonstrated shown = recorded_find_demonstrated(session, test, replay, comments);
    leave_out_steps(replay, comments);
    test->omitted_steps = count - replay->step_count;
    shorten_idle_time(replay, observed->end_ns - observed->start_ns + test->open_fault_ns);
    if (!has_untried_load(session))
        comment_out_futile_steps(observed, replay, comments);
    return shown;
}

int recorded_append_test(const struct recorded_session *session, struct recorded_test *test,
                         const struct text *text, struct experiment *replay, struct text *out,
                         struct error *error)
{
    struct experiment_edit edits[LOCALHOST_EDITS + 1] = {
        {"cluster", "network", experiment_network_name(replay->cluster.network)}};
    struct text values[LOCALHOST_EDITS] = {0};
    bool renames_leader = choose_leader(session, test, replay);
    roles_record(session->observed, replay);
    text_append(out, FORMAT_REPLAY_HEADER "\n");
    const struct demonstrated shown = make_test(session, test, replay, out);
    size_t count =
        replay->cluster.localhost ? experiment_edit_localhost(&replay->cluster, values, edits) : 1;
    if (renames_leader)
        edits[count++] = (struct experiment_edit){"cluster", "leader", replay->cluster.leader_line};
    assert(replay->expectation_count > 0); /* The text then ends with the list `expect`. */
    int code = experiment_write(text_get(text), text->length, replay, edits, count, out, error);
    draft_yaml_append_phrases(NULL, expectations_for_session(&replay->cluster, &shown), out);
    if (shown.needs_strict_audit)
        text_append(out, "audit:\n  strict: true\n");
    recorded_append_probes(test, out);
    for (size_t i = 0; i < LOCALHOST_EDITS; i++)
        text_free(&values[i]);
    free(replay->expectations);
    return code;
}
