/* Words a finding and its evidence. */
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#include "chaos/experiment/expect/optional.h"
#include "chaos/terminal/columns.h"
#include "chaos/try/words.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"

/* ---- the headline ---------------------------------------------------------------------------- */

static size_t measure_name(const char *text)
{
    size_t length = 0;
    while (isalnum((unsigned char)text[length]) || (text[length] && strchr("/_-.", text[length])))
        length++;
    while (length && strchr("/_-.", text[length - 1]))
        length--;
    return length;
}

/* Returns the table of an SQL statement, or the path after a port, or else "". */
static const char *find_destination(const char *write)
{
    static const char insert[] = "insert into ";
    const char *statement = strcasestr(write, insert);
    if (statement)
        return statement + strlen(insert);
    for (const char *colon = write; (colon = strchr(colon, ':')); colon++) {
        size_t length = strncmp(colon, ":{port", strlen(":{port")) == 0
                            ? strcspn(colon, "}")
                            : strspn(colon + 1, "0123456789");
        if (length && colon[length] && colon[length + 1] == '/')
            return colon + length + 1;
    }
    return "";
}

/* Appends "write", and where it goes in the user's own words, as in "write to /orders". */
static void append_change(const struct trial *trial, struct text *out)
{
    enum { DESTINATION_MAX = 32 };
    const json_t *write =
        json_object_get(facts_find_key(&trial->facts, "cluster", "client"), "write");
    const char *destination = find_destination(json_text(json_object_get(write, "url") ?: write));
    size_t length = measure_name(destination);
    text_append(out, "write");
    if (length && length <= DESTINATION_MAX)
        text_append(out, " to %.*s", (int)length, destination);
}

static const char *find_headline(const struct trial *trial, const struct try_finding *finding)
{
    const struct try_check *check = checks_find_detector(checks_of(&trial->facts), finding->kind);
    if (finding->kind == FINDING_LOSS && finding->example->tally.has_split_brain)
        return "The cluster split into groups that no longer share their writes";
    if (finding->kind == FINDING_LOSS && finding->example->story.has_old_values)
        return "Reads kept returning the old value after an acknowledged @";
    return check->headlines[finding->kind] ?: finding_type_of(finding->kind)->headline;
}

void finding_words_append_headline(const struct trial *trial, const struct try_finding *finding,
                                   struct text *out)
{
    enum { MESSAGE_WIDTH = 120 };
    const struct try_crash *crash = &finding->example->crash;
    if (finding->kind == FINDING_CRASH && crash->node.length) {
        text_append(out, "%s crashed%s", text_get(&crash->node),
                    crash->message.length ? " with '" : "");
        columns_append_clipped(text_get(&crash->message), MESSAGE_WIDTH, out);
        text_append(out, "%s", crash->message.length ? "'" : "");
        return;
    }
    const char *headline = find_headline(trial, finding);
    size_t length = strcspn(headline, "@");
    text_append(out, "%.*s", (int)length, headline);
    if (!headline[length])
        return;
    append_change(trial, out);
    text_append(out, "%s", headline + length + 1);
}

/* ---- the faults ------------------------------------------------------------------------------ */

static bool is_fault(const struct try_row *row)
{
    return row->fault < TRY_FINAL_AUDIT && row_was_tested(row);
}

void finding_words_append_extent(const struct trial *trial, const struct try_finding *finding,
                                 struct text *out)
{
    size_t failed = 0, tested = 0;
    for (size_t i = 0; i < finding->rows.count; i++)
        failed += is_fault(finding->rows.items[i]);
    for (size_t i = 0; i < trial->row_count; i++)
        tested += is_fault(&trial->rows[i]);
    if (finding->example->fault == TRY_NO_FAULT)
        text_append(out, ", without any fault");
    else if (failed)
        text_append(out, ", under %zu of %zu fault%s", failed, tested, tested == 1 ? "" : "s");
    else if (finding->example->fault == TRY_SEARCH)
        text_append(out, ", under random faults");
    else
        text_append(out, ", and Sever cannot tell under which fault");
    if (finding->suspects.count)
        text_append(out, ", and probably under %zu more", finding->suspects.count);
    text_append(out, ".");
}

const char *finding_words_introduce(const struct try_finding *finding)
{
    if (finding->rows.count > 1)
        return "The simplest is";
    return is_fault(finding->example) ? "The fault is" : "The row is";
}

void finding_words_append_fault(const struct try_row *row, struct text *out)
{
    const struct episode_record *episode = &row->episode;
    if (episode->was_played)
        text_append(out, ", from %.1f s to %.1f s", try_seconds(episode->first_step_ns),
                    try_seconds(episode->begin_ns + episode->length_ns));
    text_append(out, ". %s", plan_row_types[row->fault].sentence);
}

void finding_words_append_others(const struct trial *trial, const struct try_finding *finding,
                                 struct text *out)
{
    struct row_list others = {};
    for (size_t i = 0; i < finding->rows.count; i++)
        if (finding->rows.items[i] != finding->example)
            ARRAY_APPEND(others.items, others.count, finding->rows.items[i]);
    if (others.count) {
        text_append(out, "Also: ");
        words_append_names(trial, others, out);
        text_append(out, ".\n");
    }
    if (finding->suspects.count) {
        text_append(out, "Suspected: ");
        words_append_names(trial, finding->suspects, out);
        text_append(out, ".\n");
    }
    free(others.items);
}

/* ---- the details ----------------------------------------------------------------------------- */

static bool belongs_to(const struct try_row *row, enum finding_class kind, enum finding_class lead)
{
    return row->findings[kind].length && symptoms_find_lead(row, kind) == lead;
}

/* A kind without an expectation of its own shows only in its state. */
static bool may_be_repaired(const struct try_row *row, enum finding_class lead)
{
    for (enum finding_class i = 0; i < FINDING_CLASSES; i++) {
        const struct finding_type *type = finding_type_of(i);
        bool is_wrong = type->expectation ? belongs_to(row, i, lead)
                                          : row->tally.kinds[i].state == SETTLING_WRONG;
        if (is_wrong && type->may_be_repaired)
            return true;
    }
    return false;
}

void finding_words_append_details(const struct try_row *row, enum finding_class kind,
                                  struct text *out)
{
    const struct episode_exit *exit = row_find_exit(row);
    const char *summary = text_get(&row->findings[kind]);
    for (enum finding_class i = kind; i < FINDING_CLASSES; i++) {
        if (!belongs_to(row, i, kind) ||
            (i != kind && strcmp(text_get(&row->findings[i]), summary) == 0))
            continue;
        if (i == FINDING_OUTAGE && row->story.outage)
            text_append(out, "%s", row->story.outage);
        else
            text_append(out, "%s\n", text_get(&row->findings[i]));
    }
    if (kind == FINDING_LOSS && row->story.loss)
        text_append(out, "%sIf the writes may only be late, allow more time with --settle.\n",
                    row->story.loss);
    if (may_be_repaired(row, kind))
        text_append(out, "If your system repairs this later, allow more time with --settle.\n");
    if (kind == FINDING_CRASH || belongs_to(row, FINDING_OUTAGE, kind) ||
        finding_type_of(kind)->names_no_request)
        text_append(out, "%s", row->story.failure ?: "");
    if (kind == FINDING_CRASH && exit && exit->status > 0 && exit->lacked_quorum)
        text_append(out, "If that exit is intended, add the option --minority-exit %d.\n",
                    exit->status);
    text_append(out, "%s", text_get(&row->shrinking));
}

/* ---- the evidence ---------------------------------------------------------------------------- */

const struct story_proof *finding_words_find_proof(const struct trial *trial,
                                                   const struct try_row *row,
                                                   enum finding_class kind)
{
    const char *expectation = checks_find_expectation(checks_of(&trial->facts), kind);
    for (size_t i = 0; i < row->story.proof_count; i++)
        if (strcmp(optional_skip_prefix(row->story.proofs[i].expectation), expectation) == 0)
            return &row->story.proofs[i];
    return nullptr;
}

/* Without the row's own fault beside it, a time means nothing. */
void finding_words_append_request(const struct try_row *row, const struct story_request *request,
                                  struct text *out)
{
    if (!*request->request)
        text_append(out, "%s", request->text);
    else if (request->repeats > 1)
        text_append(out, "the same request %" PRIu64 " more times", request->repeats);
    else
        text_append(out, "%s", request->repeats ? "the same request again" : request->request);
    if (!row->episode.was_played)
        text_append(out, " (%s)", request->moment);
}
