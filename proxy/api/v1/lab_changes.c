/* Each step that changes the ruleset produces the usual events. Steps are small, but other changes
 * may happen between two of them. A request is completed even if its peer has disconnected, because
 * nobody could know the state that a partial change would leave. */
#include "proxy/api/v1/lab_changes.h"

#include <errno.h>
#include <stdio.h>

#include "proxy/api/internal.h"
#include "proxy/fault/ruleset.h"

static const struct ruleset *current(const struct api *api)
{
    return api->backend.current(api->backend.context);
}

static struct api_lab_wait *next_of(const struct api_lab_wait *wait)
{
    return (struct api_lab_wait *)wait->wait.next;
}

/* Reports events of the lab itself. Changes of nodes are reported as changes of the ruleset. */
static void report_ended(struct api *api, const struct api_lab_change *change)
{
    char text[API_NEWS_MAX] = "";
    const struct wire_lab_port *port = &change->port;
    size_t count = change->wanted.node_count;
    if (change->result)
        return;
    if (change->verb == API_LAB_UP)
        snprintf(text, sizeof(text), "lab of %zu node%s up", count, count == 1 ? "" : "s");
    else if (change->verb == API_LAB_DOWN)
        snprintf(text, sizeof(text), "lab down");
    else if (change->verb == API_LAB_ADD_PORT && port->out[0])
        snprintf(text, sizeof(text), "%.16s leads out to %s", port->listen, port->out);
    else if (change->verb == API_LAB_ADD_PORT)
        snprintf(text, sizeof(text), "%s leads to %s port %u", port->listen, port->node,
                 port->port);
    else if (change->verb == API_LAB_REMOVE_PORT)
        snprintf(text, sizeof(text), "%s leads nowhere any more", port->listen);
    if (text[0])
        api_listeners_report_news(&api->listeners, current(api)->version, "lab", change->by, text);
}

/* Dequeues the first change, which has ended, and resumes its request. */
static void finish(struct api *api)
{
    struct api_lab_wait *first = api->lab_changes.first;
    api->lab_changes.first = next_of(first);
    report_ended(api, &first->change);
    api_wait_end(api, &first->wait);
}

/* Tracks an operation that may change the ruleset, so that a change can be reported. */
struct change {
    struct ruleset before;
    char by[RULESET_NAME_MAX];
};

static void note_before(struct change *change, const struct api *api)
{
    const struct api_lab_wait *wait = api->lab_changes.first;
    ruleset_copy(&change->before, current(api));
    snprintf(change->by, sizeof(change->by), "%s", wait ? wait->change.by : "severd");
}

static void note_after(struct change *change, struct api *api)
{
    if (current(api)->version != change->before.version)
        api_note_change(api, &change->before, current(api), change->by);
    ruleset_free(&change->before);
}

/* Starts the first queued change, and moves on to the next one if it fails immediately. */
static void begin(struct api *api)
{
    int result = -EINVAL;
    while (result && api->lab_changes.first) {
        struct api_lab_change *wanted = &api->lab_changes.first->change;
        struct change change;
        note_before(&change, api);
        result = api->backend.lab.begin(api->backend.context, wanted, &wanted->error);
        note_after(&change, api);
        wanted->result = result;
        if (result)
            finish(api);
    }
}

bool api_lab_changes_submit(struct api *api, struct api_lab_wait *wait)
{
    struct api_lab_changes *changes = &api->lab_changes;
    bool alone = !changes->first;
    if (alone)
        changes->first = wait;
    else
        changes->last->wait.next = &wait->wait;
    changes->last = wait;
    if (alone) {
        begin(api);
        api_lab_changes_run(api);
    }
    return !api_wait_begin(&wait->wait);
}

void api_lab_changes_run(struct api *api)
{
    const struct api_lab *lab = &api->backend.lab;
    void *context = api->backend.context;
    while (lab->waits(context)) {
        struct change change;
        char news[API_NEWS_MAX];
        note_before(&change, api);
        enum api_lab_event event = lab->step(context, news);
        note_after(&change, api);
        if (event == API_LAB_NEWS) {
            api_listeners_report_news(&api->listeners, current(api)->version, "lab", "severd",
                                      news);
        } else if (event == API_LAB_ENDED && api->lab_changes.first) {
            api->lab_changes.first->change = *lab->ended(context);
            finish(api);
            begin(api);
        }
    }
}

void api_lab_changes_close(struct api *api)
{
    while (api->lab_changes.first) {
        struct api_lab_change *change = &api->lab_changes.first->change;
        change->result = error_set(&change->error, -EBUSY, "severd is shutting down");
        finish(api);
    }
}
