/* Serves /v1/lab/nodes/{name}/process and /v1/lab/nodes/{name}/restart.
 *
 * Theory of operation. The servers in a wrapped cluster are children of `sever wrap`, which alone
 * knows their commands and exit statuses. severd passes messages between it and everybody else.
 * `sever wrap` reports each start and exit. A restart request only changes the state from "exited"
 * to "restarting". `sever wrap` watches for that state while a process is down, starts the process,
 * and reports the result. So severd never runs a command on request. */
#include "proxy/api/v1/lab_processes.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/api/internal.h"

static struct api_lab_process *find(struct api *api, const char *name, pid_t node_pid)
{
    for (size_t i = 0; i < WIRE_LAB_NODES_MAX; i++) {
        struct api_lab_process *slot = &api->lab_processes[i];
        if (slot->node_pid == node_pid && strcmp(slot->node, name) == 0)
            return slot;
    }
    return NULL;
}

void api_lab_processes_add(struct api *api, const struct wire_lab *lab, json_t *json)
{
    for (size_t i = 0; i < lab->node_count; i++) {
        const struct api_lab_process *slot = find(api, lab->nodes[i].name, lab->nodes[i].pid);
        if (slot)
            json_object_set_new(json_array_get(json_object_get(json, "nodes"), i), "process",
                                wire_encode_process(&slot->process));
    }
}

/* Frees the slots of nodes that have left the lab. Every remaining node then has room for one. */
static void forget_removed(struct api *api, const struct wire_lab *lab)
{
    for (size_t i = 0; i < WIRE_LAB_NODES_MAX; i++) {
        struct api_lab_process *slot = &api->lab_processes[i];
        const struct wire_lab_node *node = wire_lab_find_node(lab, slot->node);
        if (!node || node->pid != slot->node_pid)
            *slot = (struct api_lab_process){0};
    }
}

/* Returns the pid of the lab node that the path names, or -ENOENT. */
static pid_t look_up_node(struct api_call *call, struct error *error)
{
    struct api *api = call->api;
    struct wire_lab *lab = memory_allocate_zeroed(1, sizeof(*lab));
    api->backend.lab.get(api->backend.context, lab);
    forget_removed(api, lab);
    const struct wire_lab_node *node = wire_lab_find_node(lab, call->name);
    pid_t pid = node ? node->pid
                : lab->up
                    ? error_set(error, -ENOENT, "there is no node '%.128s' in the lab", call->name)
                    : error_set(error, -ENOENT, "there is no lab: sever wrap starts one");
    free(lab);
    return pid;
}

static void publish(struct api_call *call, const struct api_lab_process *slot, bool changed_role)
{
    struct text news = {0};
    text_append(&news, "process of %s: ", slot->node);
    if (slot->process.state == WIRE_PROCESS_EXITED)
        wire_describe_exit(&slot->process, &news);
    else if (changed_role)
        text_append(&news, slot->process.leader ? "became the leader" : "stopped being the leader");
    else
        text_append(&news, slot->process.state == WIRE_PROCESS_RUNNING ? "started" : "restarting");
    api_listeners_report_news(&call->api->listeners, api_current(call)->version, "lab", call->by,
                              text_get(&news));
    text_free(&news);
    call->result = wire_encode_process(&slot->process);
}

int api_put_lab_process(struct api_call *call, struct error *error)
{
    struct wire_process process;
    pid_t pid = look_up_node(call, error);
    int code = pid < 0 ? pid : wire_decode_process(call->body, &process, error);
    if (code < 0)
        return code;
    struct api_lab_process *slot = find(call->api, call->name, pid);
    if (!slot)
        slot = find(call->api, "", 0);
    assert(slot);
    bool changed_role = slot->process.pid == process.pid && slot->process.leader != process.leader;
    *slot = (struct api_lab_process){.node_pid = pid, .process = process};
    snprintf(slot->node, sizeof(slot->node), "%.*s", RULESET_NAME_MAX - 1, call->name);
    publish(call, slot, changed_role);
    return API_OK;
}

int api_restart_lab_process(struct api_call *call, struct error *error)
{
    pid_t pid = look_up_node(call, error);
    if (pid < 0)
        return pid;
    if (json_object_size(call->body) > 0)
        return error_set(error, -EINVAL, "a restart has no parameters: send {}");
    struct api_lab_process *slot = find(call->api, call->name, pid);
    if (!slot)
        return error_set(error, -EINVAL,
                         "%s has no process to restart: only a command that sever wrap started "
                         "can be restarted",
                         call->name);
    if (slot->process.state == WIRE_PROCESS_RUNNING)
        return error_set(error, -EEXIST,
                         "%s is still running (pid %d): only a process that has exited can be "
                         "restarted",
                         call->name, (int)slot->process.pid);
    slot->process.state = WIRE_PROCESS_RESTARTING;
    slot->process.error[0] = '\0';
    publish(call, slot, false);
    return API_ACCEPTED;
}
