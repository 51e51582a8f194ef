/* Words what the users have seen of the faults. An application's table consists of that. */
#include <inttypes.h>
#include <stdlib.h>

#include "chaos/terminal/columns.h"
#include "chaos/try/words.h"

constexpr uint64_t NOTICEABLE_NS = 250 * NS_PER_MS;
constexpr size_t RESPONSE_WIDTH = 48;

bool users_are_subject(const struct trial *trial)
{
    const struct cluster_facts *facts = &trial->facts;
    for (size_t i = 0; i < facts->node_count; i++)
        if (facts->nodes[i].gets_requests && plan_hits_store(facts, facts->nodes[i].name))
            return false;
    return true;
}

/* ---- the outages of a row -------------------------------------------------------------------- */

enum selection : unsigned {
    CHANGES = 1, /* These are the probes if there are no clients. */
    READS = 2,
    OF_ALL_NODES = 4,
    OF_ONE_NODE = 8,
    WITHOUT_ERRORS = 16, /* The requests may only have waited. */
    ANY_OUTAGE = CHANGES | READS | OF_ALL_NODES | OF_ONE_NODE,
};

/* The nodes that a fault hits are expected to fail in a store. */
static unsigned select_outages(const struct trial *trial)
{
    return users_are_subject(trial) ? ANY_OUTAGE : CHANGES | OF_ALL_NODES | WITHOUT_ERRORS;
}

/* Returns NULL if no such outage has occurred. */
static const struct episode_outage *find_longest(const struct try_row *row, unsigned selection)
{
    const struct episode_outage *longest = nullptr;
    for (size_t i = 0; row_was_tested(row) && i < row->episode.outage_count; i++) {
        const struct episode_outage *outage = &row->episode.outages[i];
        if (!(selection & (outage->is_of_reads ? READS : CHANGES)) ||
            !(selection & (outage->node ? OF_ONE_NODE : OF_ALL_NODES)))
            continue;
        bool counts = outage->failed || selection & WITHOUT_ERRORS;
        if (counts && (!longest || outage->length_ns > longest->length_ns))
            longest = outage;
    }
    return longest;
}

/* One node may notice the end of a common outage late, if only because it gets few requests. */
static const struct episode_outage *find_typical(const struct try_row *row, unsigned selection)
{
    const struct episode_outage *longest = find_longest(row, selection);
    const struct episode_outage *common = find_longest(row, selection & ~OF_ONE_NODE);
    return common && 2 * common->length_ns > longest->length_ns ? common : longest;
}

static const char *name_requests(const struct trial *trial, const struct episode_outage *outage)
{
    if (!checks_find_load(&trial->facts)->has_clients)
        return "checks";
    return outage->is_of_reads ? "reads" : checks_find_words(&trial->facts)->changes;
}

static void append_length(const struct try_row *row, const struct episode_outage *outage,
                          struct text *out)
{
    bool is_open = !outage->has_ended && (!row->episode.is_back || outage->is_of_reads);
    double seconds = try_seconds(outage->length_ns);
    if (is_open && outage->length_ns >= NS_PER_S)
        text_append(out, "over %" PRIu64 " s", outage->length_ns / NS_PER_S);
    else
        text_append(out, "%.1f s", seconds < 0.1 ? 0.1 : seconds);
}

/* A tenth of the requests may succeed at the edges of an outage. */
static bool is_partial(const struct episode_outage *outage)
{
    return 10 * outage->failed < 9 * outage->sent;
}

/* ---- the cells ------------------------------------------------------------------------------- */

void users_append_outage(const struct trial *trial, const struct try_row *row, struct text *out)
{
    const struct episode_outage *outage = find_longest(row, select_outages(trial));
    if (row->findings[FINDING_OUTAGE].length)
        text_append(out, "no end");
    else if (outage)
        append_length(row, outage, out);
    else if (row->episode.was_played && row_was_tested(row))
        text_append(out, "none");
}

/* The beginning of a page of HTML says nothing. */
static void append_without_page(const char *text, struct text *out)
{
    const char *page = strcasestr(text, "<!doctype") ?: strcasestr(text, "<html");
    size_t length = page ? (size_t)(page - text) : strlen(text);
    char *words = memory_must(strndup(text, page && length ? length - 1 : length));
    columns_append_clipped(*words ? words : "a page of HTML", RESPONSE_WIDTH, out);
    free(words);
}

/* curl begins its error with its exit status. */
static void append_quote(const char *quote, struct text *out)
{
    enum { CURL_CANNOT_CONNECT = 7 };
    static const char sign[] = "curl: (";
    char *rest = nullptr;
    bool is_from_curl = strncmp(quote, sign, strlen(sign)) == 0;
    if (is_from_curl && strtol(quote + strlen(sign), &rest, 10) == CURL_CANNOT_CONNECT)
        text_append(out, "no connection");
    else
        append_without_page(rest ? rest + strspn(rest, ") ") : quote, out);
}

static struct text describe_response(const struct episode_outage *outage)
{
    struct text words = {};
    if (!outage)
        return words;
    if (outage->has_timed_out || !outage->response)
        text_append(&words, "%s", outage->has_timed_out ? "no response" : "no connection");
    else
        append_quote(outage->response, &words);
    if (!outage->has_timed_out && outage->latency_ns >= NOTICEABLE_NS)
        text_append(&words, " after %.1f s", try_seconds(outage->latency_ns));
    return words;
}

static void append_subject(const char *requests, const struct episode_outage *outage,
                           struct text *out)
{
    text_append(out, "%s", out->length ? "; " : "");
    if (is_partial(outage))
        text_append(out, "%" PRIu64 " of %" PRIu64 " ", outage->failed, outage->sent);
    text_append(out, "%s%s%s: ", requests, outage->node ? " to " : "", outage->node ?: "");
}

static void append_failures(const struct trial *trial, const struct try_row *row, struct text *out)
{
    const struct episode_outage *changes = find_typical(row, ANY_OUTAGE & ~READS);
    const struct episode_outage *reads = find_typical(row, ANY_OUTAGE & ~CHANGES);
    [[gnu::cleanup(text_free)]] struct text of_changes = describe_response(changes);
    [[gnu::cleanup(text_free)]] struct text of_reads = describe_response(reads);
    bool are_alike = changes && reads && !is_partial(changes) &&
                     strcmp(changes->node ?: "", reads->node ?: "") == 0 &&
                     strcmp(text_get(&of_changes), text_get(&of_reads)) == 0;
    if (changes) {
        append_subject(are_alike ? "all requests" : name_requests(trial, changes), changes, out);
        text_append(out, "%s", text_get(&of_changes));
    }
    if (reads && !are_alike) {
        append_subject(name_requests(trial, reads), reads, out);
        text_append(out, "%s", text_get(&of_reads));
    }
}

void users_append_responses(const struct trial *trial, const struct try_row *row, struct text *out)
{
    const struct episode_exit *exit = row_find_exit(row);
    const struct episode_record *episode = &row->episode;
    [[gnu::cleanup(text_free)]] struct text seen = {};
    if (!episode->was_played)
        return;
    append_failures(trial, row, &seen);
    if (!seen.length && episode->slowest_ns >= NOTICEABLE_NS)
        text_append(&seen, "no error, but waits of up to %.1f s", try_seconds(episode->slowest_ns));
    else if (!seen.length)
        text_append(&seen, "no error");
    if (episode->affected.stale_reads || episode->others.stale_reads)
        text_append(&seen, "; stale reads");
    if (row->is_forgetful_cache)
        text_append(&seen, "; the cache forgets writes");
    if (exit)
        text_append(&seen, "; %s %s", exit->node, exit->is_excused ? "shuts down" : "crashes");
    text_append(out, "%s", text_get(&seen));
}

/* ---- the sentences --------------------------------------------------------------------------- */

/* Appends a sentence if some requests have succeeded during the row's longest outage. */
static void append_exceptions(const struct trial *trial, const struct try_row *row,
                              struct text *out)
{
    const struct episode_outage *outage = find_typical(row, select_outages(trial));
    bool has_both_kinds =
        users_are_subject(trial) && (row->episode.others.reads || row->episode.affected.reads);
    unsigned other_kind = ANY_OUTAGE & ~(outage->is_of_reads ? READS : CHANGES);
    bool spares_kind = has_both_kinds && !find_longest(row, other_kind);
    if (is_partial(outage) || outage->node || spares_kind)
        text_append(out, " Only %s%s%s%s failed.", is_partial(outage) ? "some " : "",
                    has_both_kinds && !spares_kind ? "requests" : name_requests(trial, outage),
                    outage->node ? " to " : "", outage->node ?: "");
}

void users_describe_outage(const struct trial *trial, const struct try_row *row, struct text *out)
{
    const struct episode_outage *outage = find_longest(row, select_outages(trial));
    if (!outage)
        return;
    text_append(out, "The outage lasted ");
    append_length(row, outage, out);
    text_append(out, ".");
    append_exceptions(trial, row, out);
}

static const struct try_row *find_endless(const struct trial *trial)
{
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++)
        if (row->findings[FINDING_OUTAGE].length || row->needs_operator)
            return row;
    return nullptr;
}

void users_append_summary(const struct trial *trial, struct text *out)
{
    const struct try_row *worst = find_endless(trial);
    const struct episode_outage *longest = nullptr;
    if (worst) {
        text_append(out, "The longest did not end%s. It began under '",
                    worst->needs_operator ? " without an operator" : "");
        words_append_name(trial, worst, out);
        text_append(out, "'.");
        return;
    }
    for (const struct try_row *row = trial->rows; row < trial->rows + trial->row_count; row++) {
        const struct episode_outage *outage = find_longest(row, select_outages(trial));
        if (outage && (!longest || outage->length_ns > longest->length_ns)) {
            longest = outage;
            worst = row;
        }
    }
    if (!longest) {
        text_append(out, "%s",
                    users_are_subject(trial) ? "No request failed."
                                             : "Some node served at all times.");
        return;
    }
    text_append(out, "The longest lasted ");
    append_length(worst, longest, out);
    text_append(out, ", under '");
    words_append_name(trial, worst, out);
    text_append(out, "', a fault of %.0f s.", try_seconds(worst->episode.length_ns));
    append_exceptions(trial, worst, out);
}
