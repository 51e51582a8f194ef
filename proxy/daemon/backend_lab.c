/* Serves the lab to the API. Each change updates the lab and the ruleset together (lab_state.h).
 *
 * Theory of operation. A change runs on the lab's thread (lab_thread.h). Functions named work_ run
 * there, and call functions named step_ on the control thread. Both use `backend->change`, but
 * never at the same time. Unrequested events in the lab are handled on that thread too, so they
 * wait for a change that is in progress. */
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/log.h"
#include "proxy/daemon/backend_internal.h"
#include "proxy/daemon/lab_memory.h"
#include "proxy/daemon/lab_state.h"
#include "proxy/daemon/lab_thread.h"
#include "proxy/lab/lab.h"

static void get(void *context, struct wire_lab *lab)
{
    lab_state_describe(((const struct backend *)context)->lab, lab);
}

static bool has_node(void *context, const char *name)
{
    return lab_state_has(((const struct backend *)context)->lab, name);
}

/* --- steps: on the control thread --- */

/* Activates the nodes that join or leave, or rolls the change back. */
static void step_change(void *context)
{
    struct backend *backend = context;
    struct api_lab_change *change = &backend->lab_change;
    struct ruleset next;
    int result = lab_state_edit(backend->lab, &backend->ruleset, &next, &change->error);
    if (!result) {
        result = backend_change(backend, &next, change->by, &change->error);
        ruleset_free(&next);
    }
    if (result)
        lab_state_abandon(backend->lab);
    else
        lab_state_commit(backend->lab);
    change->result = result;
}

static void step_down(void *context)
{
    struct backend *backend = context;
    struct api_lab_change *change = &backend->lab_change;
    change->result = lab_state_leave(backend->lab, NULL, &change->error);
    if (!change->result)
        step_change(backend);
    if (!change->result && !backend_has_packets(backend, NULL))
        captures_end(backend->captures);
}

static void step_remove(void *context)
{
    struct backend *backend = context;
    struct api_lab_change *change = &backend->lab_change;
    change->result = lab_state_leave(backend->lab, change->name, &change->error);
    if (!change->result)
        step_change(backend);
}

static void step_describe_node(void *context)
{
    struct backend *backend = context;
    struct api_lab_change *change = &backend->lab_change;
    (void)lab_state_describe_node(backend->lab, change->member.name, &change->node);
}

static void step_move(void *context)
{
    struct backend *backend = context;
    struct api_lab_change *change = &backend->lab_change;
    struct ruleset next;
    ruleset_copy(&next, &backend->ruleset);
    change->result = lab_state_record_move(backend->lab, change->name, &next, &change->error)
                         ?: backend_change(backend, &next, change->by, &change->error);
    ruleset_free(&next);
    (void)lab_state_describe_node(backend->lab, change->name, &change->node);
}

/* Checks whether the gateway is running. One that has exited is removed, so that it can be
 * replaced. */
static void step_look_for_gateway(void *context)
{
    struct backend *backend = context;
    backend->lab_has_gateway = lab_state_is_running(backend->lab, LAB_GATEWAY);
    backend->lab_change.result = 0;
    if (backend->lab_has_gateway || !lab_state_has(backend->lab, LAB_GATEWAY))
        return;
    snprintf(backend->lab_change.name, sizeof(backend->lab_change.name), "%s", LAB_GATEWAY);
    step_remove(backend);
}

static void step_record_port(void *context)
{
    struct backend *backend = context;
    lab_state_record_port(backend->lab, &backend->lab_change.port);
    if (!backend->lab_has_gateway) /* The gateway was created for this port. */
        (void)lab_state_describe_node(backend->lab, LAB_GATEWAY, &backend->lab_change.node);
}

static void step_forget_port(void *context)
{
    struct backend *backend = context;
    lab_state_forget_port(backend->lab, backend->lab_change.port.listen);
}

static void step_end(void *context)
{
    ((struct backend *)context)->lab_event = API_LAB_ENDED;
}

/* Reports that a node has exited, and stops the workers from using its port. */
static void step_report_exit(void *context)
{
    struct backend *backend = context;
    lab_state_end_node(backend->lab, backend->lab_ended_node, backend->lab_news,
                       sizeof(backend->lab_news));
    log_warn("%s", backend->lab_news);
    backend_republish(backend);
    lab_state_retire_ports(backend->lab);
    backend->lab_event = API_LAB_NEWS;
}

/* --- work: on the lab's thread --- */

/* Runs the step on the control thread, and returns the result of the change so far. */
static int run_step(struct backend *backend, lab_thread_function step)
{
    struct api_lab_change *change = &backend->lab_change;
    if (!lab_thread_call(backend->lab_thread, step, backend))
        change->result = error_set(&change->error, -ECANCELED, "severd is shutting down");
    return change->result;
}

static bool is_active(void *context)
{
    return lab_thread_is_active(((const struct backend *)context)->lab_thread);
}

static void work_watch(void *context);

/* Frees unused nodes and resumes watching the lab. Every work item ends with this. */
static void finish_work(struct backend *backend)
{
    lab_state_release(backend->lab);
    lab_thread_watch(backend->lab_thread, lab_state_poll_fd(backend->lab), work_watch, backend);
}

static void work_watch(void *context)
{
    struct backend *backend = context;
    const char *name;
    while (is_active(backend) && (name = lab_state_check_nodes(backend->lab))) {
        backend->lab_ended_node = name;
        if (lab_thread_call(backend->lab_thread, step_report_exit, backend))
            lab_state_release(backend->lab);
    }
    finish_work(backend);
}

/* Keeps `path` visible in the nodes. Their programs need the clock pages and the clock library, so
 * a private directory must not hide them. */
static void share_directory(struct wire_lab_wanted *wanted, const char *path)
{
    size_t used = strlen(wanted->shared_directories),
           room = sizeof(wanted->shared_directories) - used;
    if (wanted->private_directories[0] && path[0] && strlen(path) + 1 < room)
        snprintf(wanted->shared_directories + used, room, "%s%s", used ? "\n" : "", path);
}

static void share_clocks(struct backend *backend)
{
    char library[PATH_MAX], target[PATH_MAX];
    snprintf(library, sizeof(library), "%s", backend->options.clock_library);
    share_directory(&backend->lab_change.wanted, backend->options.directory);
    if (realpath(library, target) && strcmp(library, target) != 0)
        share_directory(&backend->lab_change.wanted, dirname(target));
    if (library[0])
        share_directory(&backend->lab_change.wanted, dirname(library));
}

static void work_up(struct backend *backend)
{
    struct api_lab_change *change = &backend->lab_change;
    share_clocks(backend);
    change->result =
        lab_state_start(backend->lab, &change->wanted, is_active, backend, &change->error);
    if (!change->result && !run_step(backend, step_change))
        log_info("lab of %zu node%s up", change->wanted.node_count,
                 change->wanted.node_count == 1 ? "" : "s");
}

static void join(struct backend *backend, const struct wire_lab_member *member)
{
    struct api_lab_change *change = &backend->lab_change;
    change->result = lab_state_make(backend->lab, member, &change->error);
    if (!change->result)
        run_step(backend, step_change);
    lab_state_release(backend->lab);
}

/* Forwards a port. The first port also creates the gateway, which is removed again if that port
 * cannot be opened. */
static void work_add_port(struct backend *backend)
{
    static const struct wire_lab_member gateway = {.name = LAB_GATEWAY,
                                                   .kind = RULESET_NODE_CLIENT};
    struct api_lab_change *change = &backend->lab_change;
    if (run_step(backend, step_look_for_gateway))
        return;
    bool needed = !backend->lab_has_gateway;
    lab_state_release(backend->lab);
    if (needed)
        join(backend, &gateway);
    if (change->result)
        return;
    struct error error = {0};
    int result = lab_state_open_port(backend->lab, &change->port, &error);
    if (!result) {
        run_step(backend, step_record_port);
        return;
    }
    snprintf(change->name, sizeof(change->name), "%s", LAB_GATEWAY);
    if (needed)
        run_step(backend, step_remove);
    change->result = result;
    change->error = error;
}

static void work_remove_port(struct backend *backend)
{
    struct api_lab_change *change = &backend->lab_change;
    change->result = lab_state_close_port(backend->lab, &change->port, &change->error);
    if (!change->result)
        run_step(backend, step_forget_port);
}

static void work_change(void *context)
{
    struct backend *backend = context;
    struct api_lab_change *change = &backend->lab_change;
    switch (change->verb) {
    case API_LAB_UP:
        work_up(backend);
        break;
    case API_LAB_DOWN:
        run_step(backend, step_down);
        break;
    case API_LAB_ADD_NODE:
        join(backend, &change->member);
        if (!change->result)
            run_step(backend, step_describe_node);
        break;
    case API_LAB_REMOVE_NODE:
        run_step(backend, step_remove);
        break;
    case API_LAB_MOVE_NODE:
        change->result = lab_state_move(backend->lab, change->name, &change->error);
        if (!change->result)
            run_step(backend, step_move);
        break;
    case API_LAB_ADD_PORT:
        work_add_port(backend);
        break;
    case API_LAB_REMOVE_PORT:
        work_remove_port(backend);
        break;
    }
    finish_work(backend);
    if (!change->result && change->verb == API_LAB_DOWN)
        log_info("lab down");
    lab_thread_call(backend->lab_thread, step_end, backend);
}

/* --- the API --- */

[[nodiscard]]
static int check_start(const struct backend *backend, const struct wire_lab_wanted *wanted,
                       struct error *error)
{
    int result = lab_state_may_start(backend->lab, error);
    if (!result && (result = lab_memory_check(wanted->ring_bytes, wanted->node_count + 1, error)))
        error_prefix_place(error, "ring_bytes");
    return result;
}

/* Makes the checks that need no request to the supervisor. */
[[nodiscard]]
static int check(const struct backend *backend, const struct api_lab_change *change,
                 struct error *error)
{
    switch (change->verb) {
    case API_LAB_UP:
        return check_start(backend, &change->wanted, error);
    case API_LAB_ADD_NODE:
        return lab_state_may_join(backend->lab, change->member.name, error);
    case API_LAB_ADD_PORT:
        return lab_state_may_forward(backend->lab, &change->port, error);
    case API_LAB_REMOVE_PORT:
        return lab_state_may_close(backend->lab, change->port.listen, error);
    default: /* The other changes are validated by their first step. */
        return 0;
    }
}

[[nodiscard]]
static int begin(void *context, const struct api_lab_change *change, struct error *error)
{
    struct backend *backend = context;
    int result = check(backend, change, error);
    if (result)
        return result;
    backend->lab_change = *change;
    backend->lab_change.result = 0;
    backend->lab_change.error = (struct error){0};
    if (change->verb == API_LAB_REMOVE_PORT)
        lab_state_look_up_port(backend->lab, &backend->lab_change.port);
    lab_thread_begin(backend->lab_thread, work_change, backend);
    return 0;
}

static int poll_fd(void *context)
{
    return lab_thread_fd(((const struct backend *)context)->lab_thread);
}

static bool waits(void *context)
{
    return lab_thread_has_call(((const struct backend *)context)->lab_thread);
}

static enum api_lab_event step(void *context, char text[API_NEWS_MAX])
{
    struct backend *backend = context;
    backend->lab_event = API_LAB_STEP;
    if (!lab_thread_serve(backend->lab_thread))
        return API_LAB_NOTHING;
    snprintf(text, API_NEWS_MAX, "%s", backend->lab_news);
    return backend->lab_event;
}

static const struct api_lab_change *ended(void *context)
{
    return &((const struct backend *)context)->lab_change;
}

struct api_lab backend_lab_api(void)
{
    return (struct api_lab){
        .get = get,
        .has_node = has_node,
        .begin = begin,
        .poll_fd = poll_fd,
        .waits = waits,
        .step = step,
        .ended = ended,
        .connections = backend_connections,
    };
}

/* --- creation and destruction --- */

int backend_lab_create(struct backend *backend, struct error *error)
{
    backend->lab = lab_state_create();
    return lab_thread_create(&backend->lab_thread, error);
}

void backend_lab_stop(struct backend *backend)
{
    if (backend->lab_thread)
        lab_thread_stop(backend->lab_thread);
}

static void work_destroy(void *context)
{
    lab_state_destroy(((const struct backend *)context)->lab);
}

void backend_lab_destroy(struct backend *backend)
{
    if (backend->lab_thread)
        lab_thread_destroy(backend->lab_thread, work_destroy, backend);
    else if (backend->lab)
        lab_state_destroy(backend->lab);
}
