/* Shows the requests that prove the findings of a row. They come from its story. */
#include "chaos/experiment/expect/optional.h"
#include "chaos/try/internal.h"

json_t *evidence_encode(const struct try_row *row)
{
    json_t *evidence = row->story.evidence;
    return evidence && row->state == TRY_FAIL ? json_incref(evidence) : json_object();
}

static void append_request(const struct story_request *request, evidence_line_fn append,
                           struct text *out)
{
    struct text line = {0};
    text_append(&line, "at %.3f s (%s)%s%s, %s", (double)request->time_ns / 1e9, request->moment,
                *request->node ? " on " : "", request->node, request->text);
    append(text_get(&line), true, out);
    text_free(&line);
}

void evidence_append(const struct try_row *row, evidence_line_fn append, struct text *out)
{
    for (size_t i = 0; row->state == TRY_FAIL && i < row->story.proof_count; i++) {
        const struct story_proof *proof = &row->story.proofs[i];
        struct text heading = {0};
        if (proof->repeats_previous)
            continue;
        if (row->story.proof_count > 1)
            text_append(&heading,
                        "The evidence against '%s' is:", optional_skip_prefix(proof->expectation));
        append(heading.length ? heading.data : "The evidence is:", false, out);
        for (size_t k = 0; k < proof->request_count; k++)
            append_request(&proof->requests[k], append, out);
        text_free(&heading);
    }
}
