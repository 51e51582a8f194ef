#include "chaos/audit/patience.h"

#include "proxy/base/minmax.h"

static bool is_pending(const struct keys_write *write)
{
    return write->state == KEYS_UNREAD || write->state == KEYS_MISSING ||
           write->state == KEYS_UNANSWERED;
}

static bool is_stale(const struct keys_write *write)
{
    return is_pending(write) && write->is_undone && write->overwrite == KEYS_MUST_APPEAR;
}

static bool lacks_only_stale_keys(const struct keys_search *search)
{
    size_t count = 0;
    for (size_t i = 0; i < search->count; i++)
        count += is_stale(&search->writes[i]);
    return count && count + keys_count(search, KEYS_UNREAD) == keys_count_pending(search);
}

uint64_t patience_find_ns(const struct keys_search *search)
{
    const struct experiment *experiment = search->audit->experiment;
    return lacks_only_stale_keys(search) ? times_background_ns(&experiment->audit)
                                         : experiment->audit.settle_ns;
}

bool patience_is_needed(const struct keys_search *search)
{
    if (!keys_count(search, KEYS_MISSING))
        return false;
    return search->audit->experiment->audit.has_background || lacks_only_stale_keys(search);
}

void patience_note_wait(const struct keys_search *search, uint64_t began_ns)
{
    struct audit_notes *notes = search->audit->setup.notes;
    uint64_t length_ns = audit_now_ns(search->audit) - search->found_ns;
    if (notes)
        notes->wait = (struct audit_wait){began_ns, patience_is_needed(search) ? length_ns : 0};
}

uint64_t patience_find_rest_ns(const struct keys_search *search, uint64_t wait_ns,
                               uint64_t least_ns)
{
    const struct audit_notes *notes = search->audit->setup.notes;
    if (!notes || wait_ns <= least_ns)
        return wait_ns;
    for (size_t i = 0; i < search->count; i++)
        if (is_pending(&search->writes[i]) &&
            search->writes[i].operation->invoke_ns > notes->wait.began_ns)
            return wait_ns;
    return wait_ns - min_uint64(notes->wait.length_ns, wait_ns - least_ns);
}

void patience_excuse_stale_keys(struct keys_search *search, uint64_t waited_ns)
{
    size_t count = 0;
    if (waited_ns >= times_background_ns(&search->audit->experiment->audit))
        return;
    for (size_t i = 0; i < search->count; i++)
        if (!is_stale(&search->writes[i]))
            search->writes[count++] = search->writes[i];
    search->count = count;
    search->next = 0;
}

void patience_describe_stale_keys(const struct keys_search *search, struct text *out)
{
    size_t count = 0;
    for (size_t i = 0; i < search->count; i++)
        count += is_stale(&search->writes[i]) && search->writes[i].operation->is_lost;
    struct check_keys *keys = &search->audit->findings->keys;
    keys->losses.are_stale = count == keys->lost;
    if (keys->losses.are_stale)
        text_append(out,
                    "; %zu overwritten %s kept the old value, as in a cache that has missed an "
                    "invalidation%s",
                    count, count == 1 ? "key" : "keys",
                    search->audit->experiment->audit.has_background ? ", or after a lost job" : "");
}

void patience_allow_backlog(const struct keys_search *search)
{
    struct audit *audit = search->audit;
    const struct experiment_audit *limits = &audit->experiment->audit;
    if (limits->has_background && !search->has_refused && search->found_ns)
        audit->deadline_ns = max_uint64(audit->deadline_ns, search->found_ns + limits->settle_ns);
}

uint64_t patience_find_delay_ns(const struct audit *audit)
{
    const struct experiment_audit *limits = &audit->experiment->audit;
    return limits->has_background ? min_uint64(TIMES_FIRST_SERVICE_NS, limits->settle_ns) : 0;
}

bool patience_excuses(const struct experiment *experiment, enum check_anomaly_kind kind)
{
    return experiment->audit.has_background &&
           !experiment_expects(experiment, check_anomaly_expectation(kind));
}
