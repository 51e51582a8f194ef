/* Describes --exactly-once, which checks that no write takes effect twice. */
#include "chaos/try/checks/check.h"

/* ---- the options ----------------------------------------------------------------------------- */

static const struct check_option options[] = {
    {.name = "--exactly-once",
     .help = "Repeat a failed --write until it is acknowledged. A value that --read then lacks, or "
             "returns twice, is a finding."},
    {0}};

[[nodiscard]]
static int validate(const struct check_options *given, struct error *error)
{
    return check_refuse_if(
        check_options_get(given, options) && !(given->write && given->read),
        "--exactly-once needs --write, and a --read that shows each effect of a write", error);
}

static void shape_workload(const struct check_options *, json_t *workload)
{
    json_object_set_new(workload, "exactly_once", json_true());
}

static bool fits(const struct check_facts *facts)
{
    return try_check_unique_keys.fits(facts) &&
           check_is_true(check_find_key(facts, "workload", "exactly_once"));
}

/* ---- the findings ---------------------------------------------------------------------------- */

static void count_duplicates(const struct tally_source *source, struct finding_tally *tally)
{
    tally_count_surplus(source, SURPLUS_DUPLICATE, tally);
}

static const char *find_remark(const struct row_view *row)
{
    return row->is_expected[FINDING_DUPLICATE]
               ? "appeared more than once, but only for a while"
               : "appeared more than once, which --exactly-once makes a finding";
}

const struct finding_type finding_type_duplicate = {
    .expectation = "values appear once",
    .is_certain = true,
    .count = count_duplicates,
    .members.counts = "duplicates",
    .observation = {.unit = "value", .find_remark = find_remark},
    .shared_summary = "writes that met this fault appeared more than once too",
};

static void append_cell(const struct row_view *row, struct text *out)
{
    check_append_share(row, FINDING_DUPLICATE, out);
}

const struct try_check try_check_once = {
    .options = options,
    .validate = validate,
    .shape_workload = shape_workload,
    .needs_keys = true,
    .fits = fits,
    .expectations = {[FINDING_DUPLICATE] = "values appear once"},
    .is_thorough = true,
    .forbids_repeats = true,
    .column = "duplicates",
    .append_cell = append_cell,
};
