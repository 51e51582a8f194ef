/* Serves /v1/processes, /v1/lab/nodes/{name}/process and /v1/lab/nodes/{name}/restart.
 *
 * The servers of a wrapped cluster are children of severd's supervisor (supervisor.h), which
 * reports each start and exit here. A restart request changes the state from "exited" to
 * "restarting", and becomes a step. The supervisor's next report then shows the result. */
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

/* Returns the pid of a lab node, 0 for a node of a ruleset without a lab, or -ENOENT. */
static pid_t identify(struct api_call *call, const struct wire_lab *lab, const char *name)
{
    const struct wire_lab_node *node = wire_lab_find_node(lab, name);
    if (node)
        return node->pid;
    return !lab->up && ruleset_find_node(api_current(call), name) ? 0 : -ENOENT;
}

/* Frees the slots of removed nodes, so that every remaining node has room for one. Returns the
 * lab, which the caller frees. */
static struct wire_lab *forget_removed(struct api_call *call)
{
    struct api *api = call->api;
    struct wire_lab *lab = memory_allocate_zeroed(1, sizeof(*lab));
    api->backend.lab.get(api->backend.context, lab);
    for (size_t i = 0; i < WIRE_LAB_NODES_MAX; i++) {
        struct api_lab_process *slot = &api->lab_processes[i];
        if (slot->node[0] && identify(call, lab, slot->node) != slot->node_pid)
            *slot = (struct api_lab_process){0};
    }
    return lab;
}

/* Identifies the node that the path names. */
[[nodiscard]]
static pid_t look_up_node(struct api_call *call, bool needs_lab, struct error *error)
{
    struct wire_lab *lab = forget_removed(call);
    pid_t pid = identify(call, lab, call->name);
    if (needs_lab && !lab->up)
        pid = error_set(error, -ENOENT, "there is no lab: sever wrap starts one");
    else if (pid < 0)
        error_set(error, -ENOENT, "there is no node '%.128s'%s", call->name,
                  lab->up ? " in the lab" : "");
    free(lab);
    return pid;
}

int api_list_processes(struct api_call *call, struct error *error)
{
    json_t *processes = json_object();
    (void)error;
    free(forget_removed(call));
    for (size_t i = 0; i < WIRE_LAB_NODES_MAX; i++) {
        const struct api_lab_process *slot = &call->api->lab_processes[i];
        if (slot->node[0])
            json_object_set_new(processes, slot->node, wire_encode_process(&slot->process));
    }
    call->result = json_pack("{s:o}", "processes", processes);
    return API_OK;
}

static void publish(struct api_call *call, const struct api_lab_process *slot,
                    const struct wire_process *before)
{
    struct text news = {0};
    text_append(&news, "process of %s: ", slot->node);
    if (slot->process.state == WIRE_PROCESS_EXITED)
        wire_describe_exit(&slot->process, &news);
    else if (before->pid == slot->process.pid && before->paused != slot->process.paused)
        text_append(&news, slot->process.paused ? "paused" : "resumed");
    else if (before->pid == slot->process.pid && before->leader != slot->process.leader)
        text_append(&news, slot->process.leader ? "became the leader" : "stopped being the leader");
    else
        text_append(&news, slot->process.state == WIRE_PROCESS_RUNNING ? "started" : "restarting");
    api_listeners_report_news(&call->api->listeners, api_current(call)->version, "lab", call->by,
                              text_get(&news));
    text_free(&news);
    call->result = wire_encode_process(&slot->process);
}

[[nodiscard]]
static int put_process(struct api_call *call, bool needs_lab, struct error *error)
{
    struct wire_process process;
    pid_t pid = look_up_node(call, needs_lab, error);
    int code = pid < 0 ? pid : wire_decode_process(call->body, &process, error);
    if (code < 0)
        return code;
    struct api_lab_process *slot = find(call->api, call->name, pid);
    if (!slot)
        slot = find(call->api, "", 0);
    assert(slot);
    struct wire_process before = slot->process;
    *slot = (struct api_lab_process){.node_pid = pid, .process = process};
    snprintf(slot->node, sizeof(slot->node), "%.*s", RULESET_NAME_MAX - 1, call->name);
    publish(call, slot, &before);
    return API_OK;
}

int api_put_process(struct api_call *call, struct error *error)
{
    return put_process(call, false, error);
}

int api_put_lab_process(struct api_call *call, struct error *error)
{
    return put_process(call, true, error);
}

int api_restart_lab_process(struct api_call *call, struct error *error)
{
    pid_t pid = look_up_node(call, true, error);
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
    publish(call, slot, &slot->process);
    api_supervisor_tell(call->api, "step", json_pack("{s:{s:s}}", "step", "restart", slot->node));
    return API_ACCEPTED;
}
