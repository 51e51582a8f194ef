/* Describes --remove, which checks that a deleted key stays deleted. */
#include "chaos/try/checks/check.h"

/* ---- the options ----------------------------------------------------------------------------- */

static const struct check_option options[] = {
    {"--remove", "COMMAND",
     "With --write and --read, a shell command that deletes {key}. A delete that is undone for "
     "good is a finding.",
     CHECK_OPERATION, "remove", "delete {key}"},
    {0}};

[[nodiscard]]
static int validate(const struct check_options *given, struct error *error)
{
    return check_refuse_if(check_options_get(given, options) && !(given->write && given->read),
                           "--remove needs --write and --read", error);
}

static bool fits(const struct check_facts *facts)
{
    return check_is_calibrated_for(facts, &try_check_unique_keys) &&
           json_object_get(check_find_key(facts, "cluster", "client"), "remove");
}

/* ---- the findings ---------------------------------------------------------------------------- */

static void count_deletes(const struct tally_source *source, struct finding_tally *tally)
{
    tally_count_surplus(source, SURPLUS_UNDELETED, tally);
}

static const char *find_remark(const struct row_view *)
{
    return "could still be read for a while, on a replica that was behind, or after a clock offset";
}

const struct finding_type finding_type_undone_delete = {
    .expectation = "deletes are permanent",
    .is_certain = true,
    .may_be_forgetting = true,
    .count = count_deletes,
    .members.counts = "undone_deletes",
    .observation = {.unit = "deleted key", .find_remark = find_remark},
    .shared_summary = "deletes that met this fault were undone too",
};

static void append_cell(const struct row_view *row, struct text *out)
{
    check_append_share(row, FINDING_UNDONE_DELETE, out);
}

const struct try_check try_check_deletes = {
    .options = options,
    .validate = validate,
    .needs_keys = true,
    .fits = fits,
    .expectations = {[FINDING_UNDONE_DELETE] = "deletes are permanent"},
    .is_thorough = true,
    .column = "deletes undone",
    .append_cell = append_cell,
};
