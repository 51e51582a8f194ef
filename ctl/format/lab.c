/* Formats labs as tables. */
#include "ctl/format/format.h"

#include <inttypes.h>
#include <string.h>

#include "ctl/lib/table.h"
#include "proxy/wire/lab_process.h"

static void add_addresses(struct table *table, json_t *node)
{
    struct text cell = {0};
    json_t *address;
    size_t index;
    json_array_foreach(json_object_get(node, "addresses"), index, address)
        text_append(&cell, "%s%s", index ? " " : "", json_string_value(address));
    table_add(table, TABLE_PLAIN, "%s", text_get(&cell));
    text_free(&cell);
}

/* Returns whether `sever wrap` has reported that the node's process is not running. */
static bool is_process_down(json_t *node, struct wire_process *process)
{
    return format_true(node, "running") &&
           wire_decode_process(json_object_get(node, "process"), process, NULL) == 0 &&
           process->state != WIRE_PROCESS_RUNNING;
}

static void add_state(struct table *table, json_t *node)
{
    struct wire_process process;
    struct text cell = {0};
    bool down = is_process_down(node, &process), running = format_true(node, "running");
    if (!down)
        text_append(&cell, running ? "running" : "ended");
    else if (process.state == WIRE_PROCESS_RESTARTING)
        text_append(&cell, "restarting");
    else
        wire_describe_exit(&process, &cell);
    table_add(table, running && !down ? TABLE_GREEN : TABLE_RED, "%s", text_get(&cell));
    text_free(&cell);
}

/* A user who kills this PID means the node's program. Killing its init would destroy the node. */
static void add_pid(struct table *table, json_t *node)
{
    int64_t pid = format_number(json_object_get(node, "process") ?: node, "pid");
    if (pid)
        table_add(table, TABLE_PLAIN, "%" PRId64, pid);
    else
        table_add(table, TABLE_PLAIN, "-");
}

static void append_restart_hint(struct text *text, json_t *lab)
{
    json_t *node;
    size_t index;
    json_array_foreach(json_object_get(lab, "nodes"), index, node)
    {
        struct wire_process process;
        if (is_process_down(node, &process) && process.state == WIRE_PROCESS_EXITED) {
            text_append(text, "\nTo start a process again, run: severctl lab restart %s\n",
                        json_text_at(node, "name"));
            return;
        }
    }
}

static void append_nodes(struct text *text, json_t *lab, bool colour)
{
    json_t *node;
    size_t index;
    struct table table;
    table_begin(&table,
                (const char *const[]){"NODE", "KIND", "STATE", "ADDRESSES", ">PID", ">LOST", NULL});
    json_array_foreach(json_object_get(lab, "nodes"), index, node)
    {
        int64_t lost = format_number(node, "lost");
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(node, "name"));
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(node, "kind"));
        add_state(&table, node);
        add_addresses(&table, node);
        add_pid(&table, node);
        table_add(&table, lost ? TABLE_RED : TABLE_PLAIN, "%" PRId64, lost);
    }
    table_end(&table, colour, text);
}

static bool leads_out(json_t *port)
{
    return json_text_at(port, "out")[0] != '\0';
}

static void append_ports(struct text *text, json_t *ports, bool colour)
{
    json_t *port;
    size_t index, inward = 0;
    struct table table;
    json_array_foreach(ports, index, port) inward += !leads_out(port);
    if (inward == 0)
        return;
    text_append(text, "\n");
    table_begin(&table, (const char *const[]){"LISTEN", "NODE", ">PORT", NULL});
    json_array_foreach(ports, index, port)
    {
        if (leads_out(port))
            continue;
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(port, "listen"));
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(port, "node"));
        table_add(&table, TABLE_PLAIN, "%" PRId64, format_number(port, "port"));
    }
    table_end(&table, colour, text);
}

/* Lists the host's node, the nodes' warnings and the ports that are forwarded out of the lab. */
static void append_gateway(struct text *text, json_t *lab)
{
    struct text lines = {0};
    json_t *node, *port;
    size_t index;
    json_array_foreach(json_object_get(lab, "nodes"), index, node)
    {
        if (format_true(node, "host") && format_true(node, "running"))
            text_append(&lines, "%s is this host\n", json_text_at(node, "name"));
        if (json_text_at(node, "warning")[0])
            text_append(&lines, "%s\n", json_text_at(node, "warning"));
    }
    json_array_foreach(json_object_get(lab, "ports"), index, port)
    {
        if (leads_out(port))
            text_append(&lines, "%s forwards to %s\n", json_text_at(port, "listen"),
                        json_text_at(port, "out"));
    }
    if (text_get(&lines)[0])
        text_append(text, "\n%s", text_get(&lines));
    text_free(&lines);
}

void format_lab(struct text *text, json_t *response, bool colour)
{
    if (!format_true(response, "up")) {
        text_append(text, "no lab: severctl lab up 3 starts one\n");
        return;
    }
    append_nodes(text, response, colour);
    append_ports(text, json_object_get(response, "ports"), colour);
    append_gateway(text, response);
    append_restart_hint(text, response);
}

void format_lab_connections(struct text *text, json_t *response, bool colour)
{
    json_t *connections = json_object_get(response, "connections"), *connection;
    size_t index;
    struct table table;
    if (json_array_size(connections) == 0) {
        text_append(text, "no TCP connections in the lab\n");
        return;
    }
    table_begin(&table, (const char *const[]){"NODE", "LOCAL", "REMOTE", "TO", "STATE", "CUT",
                                              ">RETRANSMITS", NULL});
    json_array_foreach(connections, index, connection)
    {
        const char *cut = json_text_at(connection, "cut"), *to = json_text_at(connection, "to");
        bool is_cut = strcmp(cut, "none") != 0;
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(connection, "node"));
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(connection, "local"));
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(connection, "remote"));
        table_add(&table, TABLE_PLAIN, "%s", to[0] ? to : "-");
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(connection, "state"));
        table_add(&table, is_cut ? TABLE_RED : TABLE_PLAIN, "%s", cut);
        table_add(&table, TABLE_PLAIN, "%" PRId64, format_number(connection, "retransmits"));
    }
    table_end(&table, colour, text);
    if (format_number(response, "more"))
        text_append(text, "and %" PRId64 " more\n", format_number(response, "more"));
}
