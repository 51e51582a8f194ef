/* Collects what has been observed about the lost writes. */
#include <stdio.h>
#include <string.h>

#include "chaos/audit/keys.h"
#include "proxy/base/minmax.h"

static const char *describe_answer(const struct history_operation *read)
{
    if (read->outcome != HISTORY_OK)
        return read->reason;
    return read->value == HISTORY_NIL ? "no value" : "another value";
}

/* Neighbours with the same answer share one quotation. */
static void ask_nodes(struct keys_search *search, unsigned key, struct text *out)
{
    struct history_operation previous = {0}, read;
    node_set helpers = search->audit->experiment->cluster.clientless & ~search->serving;
    const char *reader = "";
    for (node_set left = search->audit->running & ~helpers; left; left &= left - 1) {
        if (strcmp(reader, audit_reader_name(search->audit, node_set_first(left))) == 0)
            continue; /* The read names one node's port. */
        reader = audit_reader_name(search->audit, node_set_first(left));
        keys_read(search, node_set_first(left), key, &read);
        const char *answer = describe_answer(&read);
        bool is_cut = strlen(answer) == HISTORY_REASON_MAX - 1;
        if (out->length && strcmp(answer, describe_answer(&previous)) == 0)
            text_append(out, ",%s", reader);
        else
            text_append(out, "%s'%s%s' on %s", out->length ? ", and " : "", answer,
                        is_cut ? "..." : "", reader);
        if (!*previous.key || previous.timed_out)
            search->audit->findings->keys.losses.miss = read;
        previous = read;
    }
}

void keys_note_answers(struct keys_search *search, unsigned key)
{
    struct check_lost_keys *losses = &search->audit->findings->keys.losses;
    struct text answers = {0};
    /* A key that the audit has written again no longer shows its loss. */
    if (key == search->rewritten_key)
        return;
    ask_nodes(search, key, &answers);
    snprintf(losses->answers, sizeof(losses->answers), "%s", text_get(&answers));
    text_free(&answers);
}

void keys_describe_losses(struct keys_search *search)
{
    const struct audit *audit = search->audit;
    const struct audit_notes *notes = audit->setup.notes;
    struct check_lost_keys *losses = &audit->findings->keys.losses;
    const struct history_operation *example = NULL;
    for (size_t i = 0; notes && i < search->count; i++) {
        const struct history_operation *write = search->writes[i].operation;
        if (!write->is_lost)
            continue;
        losses->writers |= node_set_of(audit_find_node(audit, audit_writer_name(audit, write)));
        losses->first_ns = min_uint64(losses->first_ns ?: UINT64_MAX, write->return_ns);
        losses->last_ns = max_uint64(losses->last_ns, write->return_ns);
        uint64_t found_ns = (uint64_t)hash_table_get(&notes->found_ns, write->value, 0);
        if (found_ns > losses->seen_ns) {
            losses->seen_ns = found_ns;
            losses->reader = (size_t)hash_table_get(&notes->found_on, write->value, 0);
        }
        if (history_key_number(write->key) != search->rewritten_key &&
            (!example || write->return_ns < example->return_ns))
            example = write;
    }
    if (example)
        keys_note_answers(search, history_key_number(example->key));
}
