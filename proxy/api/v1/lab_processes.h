/* Tracks the processes that a program such as `sever wrap` runs in the nodes of a lab. */
#ifndef SEVER_PROXY_API_V1_LAB_PROCESSES_H
#define SEVER_PROXY_API_V1_LAB_PROCESSES_H

#include "proxy/wire/lab.h"
#include "proxy/wire/lab_process.h"

struct api;

struct api_lab_process {
    char node[RULESET_NAME_MAX]; /* the node's name, or "" if the slot is free */
    pid_t node_pid;              /* distinguishes the node from a later one of the same name */
    struct wire_process process;
};

/* Adds "process" to each node of `json`, the encoded `lab`, for which one was reported. */
void api_lab_processes_add(struct api *api, const struct wire_lab *lab, json_t *json);

#endif
