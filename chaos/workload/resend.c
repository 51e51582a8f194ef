/* With `resend`, a client repeats a write whose outcome is unknown, as an application would. All
 * attempts form one operation, which lasts from the first request to the last response. If the
 * system applies the write twice, the history therefore can't explain what later reads return.
 *
 * The outcome stays unknown until an attempt gets a result. A refused attempt says nothing about
 * the earlier ones, so the operation is never recorded as failed. Without a session, neither does a
 * cas that finds another value, because that may be the value that the first attempt wrote. */
#include "chaos/workload/workload.h"

static enum experiment_resend get_mode(const struct workload_client *client,
                                       const struct experiment_workload *workload)
{
    return client->index < workload->clients ? workload->resend : EXPERIMENT_RESEND_NEVER;
}

struct exchange_session *workload_session(struct workload_client *client,
                                          const struct experiment_workload *workload)
{
    return get_mode(client, workload) == EXPERIMENT_RESEND_IN_SESSION ? &client->session : NULL;
}

bool workload_defer(struct workload_client *client, const struct experiment_workload *workload,
                    struct history_operation *attempt, unsigned key_index)
{
    enum experiment_resend mode = get_mode(client, workload);
    bool in_session = mode == EXPERIMENT_RESEND_IN_SESSION;
    if (attempt->replaces_write)
        return false; /* A deferred write waits until its key has been read back. */
    if (!client->is_resending) {
        client->is_resending =
            mode != EXPERIMENT_RESEND_NEVER && attempt->outcome == HISTORY_UNKNOWN;
        if (client->is_resending) {
            client->deferred = *attempt;
            client->deferred_key = key_index;
        }
        return client->is_resending;
    }
    client->deferred.settled_ns = attempt->settled_ns;
    client->deferred.resent_ns = attempt->resent_ns = attempt->invoke_ns;
    if (attempt->outcome == HISTORY_OK || (attempt->outcome == HISTORY_MISMATCH && in_session))
        attempt->invoke_ns = client->deferred.invoke_ns;
    else if (attempt->outcome == HISTORY_MISMATCH || (in_session && !client->session.id))
        *attempt = client->deferred; /* No further attempt could reveal the outcome. */
    else
        return true;
    client->is_resending = false;
    return false;
}

bool workload_take_deferred(struct workload_client *client, struct history_operation *operation)
{
    if (!client->is_resending)
        return false;
    *operation = client->deferred;
    client->is_resending = false;
    return true;
}
