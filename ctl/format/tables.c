/* Formats whole responses as tables. */
#include "ctl/format/format.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "ctl/lib/screen.h"
#include "ctl/lib/table.h"
#include "proxy/base/clock_rule.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

enum { LINKS_SHOWN = 6, ENDING_SHOWN = 6 };

static void append_names(struct text *text, json_t *names)
{
    size_t index;
    json_t *name;
    json_array_foreach(names, index, name)
        text_append(text, "%s%s", index ? "," : "", json_string_value(name));
}

/* Adds a cell with the text that `call` appends to the variable `cell`. */
#define ADD_CELL(table, colour, call)                                                              \
    do {                                                                                           \
        struct text cell = {0};                                                                    \
        call;                                                                                      \
        table_add(table, colour, "%s", text_get(&cell));                                           \
        text_free(&cell);                                                                          \
    } while (0)

static void append_partition_summary(struct text *text, json_t *status)
{
    json_t *partitions = json_object_get(status, "partitions");
    if (json_array_size(partitions) == 0) {
        text_append(text, "partitions   none: every link is open\n");
    } else {
        text_append(text, "partitions   ");
        append_names(text, partitions);
        text_append(text, ": ");
        format_count(text, format_number(status, "cut_links"), "link");
        json_t *links = json_object_get(status, "links");
        text_append(text, " cut%s", json_array_size(links) ? ": " : "");
        if (json_array_size(links))
            format_links_short(text, links, LINKS_SHOWN);
        screen_end_line(text, strlen("partitions   "), screen_width(STDOUT_FILENO));
    }
}

static void append_cut_summary(struct text *text, json_t *status)
{
    json_t *cut = json_object_get(json_object_get(status, "mechanisms"), "cut");
    append_partition_summary(text, status);
    if (cut && !json_object_get(status, "kubernetes")) {
        text_append(text, "cut method   ");
        if (json_object_get(cut, "lab"))
            text_append(text, "the lab: %s; ", json_text_at(cut, "lab"));
        if (json_object_get(cut, "adopted"))
            text_append(text, "adopted nodes: %s; ", json_text_at(cut, "adopted"));
        text_append(text, "TCP routes: %s; UDP routes: %s\n", json_text_at(cut, "tcp"),
                    json_text_at(cut, "udp"));
    }
}

/* Appends the remaining time, rounded up to a tenth of a second. */
static void append_left(struct text *text, json_t *thing)
{
    char buffer[UNITS_TEXT_MAX];
    uint64_t left_ns = (uint64_t)format_number(thing, "left_ns"), step_ns = NS_PER_S / 10;
    text_append(text, "%s",
                units_format_duration((left_ns + step_ns - 1) / step_ns * step_ns, buffer));
}

static void append_ending(struct text *text, json_t *ending)
{
    size_t index, count = json_array_size(ending);
    json_t *thing;
    json_array_foreach(ending, index, thing)
    {
        if (index == ENDING_SHOWN) {
            text_append(text, ", and %zu more", count - index);
            break;
        }
        text_append(text, "%s%s in ", index ? ", " : "expires      ", json_text_at(thing, "name"));
        append_left(text, thing);
    }
    if (count)
        text_append(text, "\n");
}

static void append_lateness(struct text *text, json_t *lateness)
{
    static const struct {
        const char *key, *name;
    } points[] = {{"p50", "p50"}, {"p99", "p99"}, {"p999", "p99.9"}};
    char buffer[UNITS_TEXT_MAX];
    if (format_number(lateness, "count") == 0)
        return;
    text_append(text, "timer lag   ");
    for (size_t i = 0; i < 3; i++)
        text_append(
            text, " %s %s", points[i].name,
            units_format_duration((uint64_t)format_number(lateness, points[i].key), buffer));
    text_append(text, " (of %" PRId64 ")\n", format_number(lateness, "count"));
}

static void format_kubernetes(struct text *text, json_t *status, json_t *kubernetes)
{
    json_t *hosts = json_object_get(kubernetes, "hosts");
    text_append(text, "Ruleset %s in namespace %s\nruleset      %" PRId64 ": ",
                json_text_at(kubernetes, "name"), json_text_at(kubernetes, "namespace"),
                format_number(status, "ruleset_version"));
    format_count(text, format_number(kubernetes, "pods"), "pod");
    text_append(text, " on ");
    format_count(text, (int64_t)json_array_size(hosts), "host");
    text_append(text, ", ");
    format_count(text, format_number(status, "faults"), "fault");
    text_append(text, "\n");
    append_cut_summary(text, status);
    append_ending(text, json_object_get(status, "ending"));
    json_t *warnings = json_object_get(kubernetes, "warnings");
    for (size_t i = 0; i < json_array_size(warnings); i++)
        text_append(text, "warning      %s\n", json_text(json_array_get(warnings, i)));
    for (size_t i = 0; i < json_array_size(hosts); i++) {
        json_t *host = json_array_get(hosts, i);
        const char *problem = json_text_at(host, "problem");
        text_append(text, "host         %s: %s\n", json_text_at(host, "name"),
                    problem[0] ? problem : "up to date");
    }
}

static void end_labelled_line(struct text *text)
{
    enum { LABEL_COLUMNS = 13 };
    screen_end_line(text, LABEL_COLUMNS, screen_width(STDOUT_FILENO));
}

static void append_node_faults(struct text *text, json_t *node)
{
    static const char *const steps[][2] = {{"kill", "was killed"},
                                           {"stop", "was stopped"},
                                           {"pause", "is paused"},
                                           {"power-off", "has no power"}};
    const char *name = json_text_at(node, "name"), *state = json_text_at(node, "exit");
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++)
        if (strcmp(json_text_at(node, "step"), steps[i][0]) == 0)
            state = steps[i][1];
    if (strcmp(json_text_at(node, "state"), "running") != 0) {
        text_append(text, "node         %s %s", name, *state ? state : "is down");
        end_labelled_line(text);
    }
    if (json_object_get(node, "disk"))
        text_append(text, "disk         %s: %s\n", name, json_text_at(node, "disk"));
    if (json_object_get(node, "cpu"))
        text_append(text, "cpu          %s: %s\n", name, json_text_at(node, "cpu"));
}

static void append_active(struct text *text, json_t *active)
{
    enum { FAULTS_SHOWN = 20 };
    json_t *faults = json_object_get(active, "faults"), *item;
    size_t i;
    for (i = 0; i < json_array_size(faults) && i < FAULTS_SHOWN; i++) {
        struct text place = {0};
        item = json_array_get(faults, i);
        format_fault_place(&place, item);
        text_append(text, "fault        %s: ", json_text_at(item, "name"));
        format_fault(text, item, text_get(&place));
        end_labelled_line(text);
        text_free(&place);
    }
    if (i < json_array_size(faults))
        text_append(text, "fault        and %zu more (severctl faults)\n",
                    json_array_size(faults) - i);
    json_array_foreach(json_object_get(active, "clocks"), i, item)
    {
        text_append(text, "clock        %s: ", json_text_at(item, "node"));
        format_clock_shift(text, item);
        text_append(text, "\n");
    }
    json_array_foreach(json_object_get(active, "nodes"), i, item) append_node_faults(text, item);
}

void format_active_faults(struct text *text, json_t *status)
{
    append_partition_summary(text, status);
    append_active(text, json_object_get(status, "active"));
    append_ending(text, json_object_get(status, "ending"));
}

static void append_condition(struct text *text, json_t *node, size_t leaders)
{
    const char *problem = json_text_at(node, "problem");
    if (format_true(node, "finished"))
        text_append(text, "finished");
    else if (json_object_get(node, "ready"))
        text_append(text, "%s", format_true(node, "ready") ? "ready" : "not ready");
    else
        text_append(text, "%s",
                    format_true(node, "shut_down") ? "shut down" : json_text_at(node, "state"));
    if (*problem)
        text_append(text, "%s it %s", format_true(node, "ready") ? ", but" : ":", problem);
    if (json_object_get(node, "isolated_s"))
        text_append(text, ", isolated for %" PRId64 " s", format_number(node, "isolated_s"));
    else if (format_true(node, "minority"))
        text_append(text, ", cut off from the majority");
    if (leaders == 2)
        text_append(text, ", one of TWO LEADERS");
    else if (leaders > 2)
        text_append(text, ", one of %zu LEADERS", leaders);
}

/* A node that is paused or does not answer has no role, whatever it reported last. */
static bool claims_to_lead(json_t *node)
{
    return format_true(node, "leader") && json_object_get(node, "role");
}

/* Scripts read the columns by their positions, so only a terminal gets the one with the ports. */
static bool shows_ports(json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (format_number(json_array_get(nodes, i), "port"))
            return isatty(STDOUT_FILENO);
    return false;
}

static void add_port(struct table *table, int64_t port)
{
    if (port)
        table_add(table, TABLE_PLAIN, ":%" PRId64, port);
    else
        table_add(table, TABLE_PLAIN, "-");
}

void format_cluster(struct text *text, json_t *nodes, bool colour)
{
    struct table table;
    size_t i, leaders = 0;
    json_t *node;
    json_array_foreach(nodes, i, node) leaders += claims_to_lead(node);
    bool has_ports = shows_ports(nodes);
    if (has_ports)
        table_begin(&table, (const char *const[]){"NODE", "PORT", "ROLE", "STATE", NULL});
    else
        table_begin(&table, (const char *const[]){"NODE", "ROLE", "STATE", NULL});
    table.width = screen_width(STDOUT_FILENO);
    json_array_foreach(nodes, i, node)
    {
        size_t rivals = claims_to_lead(node) ? leaders : 0;
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(node, "name"));
        if (has_ports)
            add_port(&table, format_number(node, "port"));
        table_add(&table, TABLE_PLAIN, "%s",
                  json_string_value(json_object_get(node, "role")) ?: "-");
        ADD_CELL(&table,
                 rivals > 1                         ? TABLE_RED
                 : json_object_get(node, "problem") ? TABLE_YELLOW
                                                    : TABLE_PLAIN,
                 append_condition(&cell, node, rivals));
    }
    table_end(&table, colour, text);
    text_append(text, "\n");
}

void format_status(struct text *text, json_t *status, const char *url)
{
    if (json_object_get(status, "kubernetes")) {
        format_kubernetes(text, status, json_object_get(status, "kubernetes"));
        return;
    }
    json_t *connections = json_object_get(status, "connections");
    json_t *sessions = json_object_get(status, "sessions");
    text_append(text, "%s %s at %s, pid %" PRId64 ", ", json_text_at(status, "program"),
                json_text_at(status, "program_version"), url, format_number(status, "pid"));
    format_count(text, format_number(status, "workers"), "worker");
    text_append(text, ", up ");
    format_uptime(text, (uint64_t)format_number(status, "uptime_ns"));
    json_t *lab = json_object_get(status, "lab");
    if (lab) {
        text_append(text, "\nlab          ");
        format_count(text, format_number(lab, "nodes"), "node");
        text_append(text, " (severctl lab status)");
    }
    text_append(text, "\nruleset      %" PRId64 ": ", format_number(status, "ruleset_version"));
    format_count(text, format_number(status, "nodes"), "node");
    text_append(text, ", ");
    format_count(text, format_number(status, "routes"), "route");
    text_append(text, ", ");
    format_count(text, format_number(status, "faults"), "network fault");
    text_append(text, "\n");
    append_cut_summary(text, status);
    append_active(text, json_object_get(status, "active"));
    append_ending(text, json_object_get(status, "ending"));
    text_append(text,
                "connections  %" PRId64 " open of %" PRId64 "; UDP sessions %" PRId64
                " open of %" PRId64 "\n",
                format_number(connections, "open"), format_number(connections, "total"),
                format_number(sessions, "open"), format_number(sessions, "total"));
    append_lateness(text, json_object_get(status, "timer_lateness_ns"));
}

void format_nodes(struct text *text, json_t *response, bool colour)
{
    json_t *nodes = json_object_get(response, "nodes"), *node;
    size_t index;
    if (json_array_size(nodes) == 0) {
        text_append(text, "no nodes: add one with severctl nodes add NAME\n");
        return;
    }
    struct table table;
    table_begin(&table, (const char *const[]){"NODE", "KIND", "ADDRESSES", NULL});
    json_array_foreach(nodes, index, node)
    {
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(node, "name"));
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(node, "kind"));
        ADD_CELL(&table, TABLE_PLAIN, append_names(&cell, json_object_get(node, "addresses")));
    }
    table_end(&table, colour, text);
}

static void add_link_state(struct table *table, json_t *link)
{
    bool open = format_true(link, "open");
    bool slowed = json_array_size(json_object_get(link, "faults")) > 0;
    enum table_colour colour = !open ? TABLE_RED : slowed ? TABLE_YELLOW : TABLE_GREEN;
    table_add(table, TABLE_PLAIN, "%s", json_text_at(link, "link"));
    table_add(table, colour, "%s", open ? "open" : "cut");
    ADD_CELL(table, TABLE_PLAIN, append_names(&cell, json_object_get(link, "partitions")));
    ADD_CELL(table, TABLE_PLAIN, append_names(&cell, json_object_get(link, "faults")));
}

static uint64_t dropped(json_t *link)
{
    json_t *causes = json_object_get(link, "dropped");
    return (uint64_t)(format_number(causes, "cut") + format_number(causes, "loss") +
                      format_number(causes, "queue") + format_number(causes, "reject") +
                      format_number(causes, "discard"));
}

static bool links_are_empty(struct text *text, json_t *links)
{
    if (json_array_size(links) > 0)
        return false;
    text_append(text, "no links: add at least two nodes with severctl nodes add NAME\n");
    return true;
}

void format_links(struct text *text, json_t *response, bool colour)
{
    json_t *links = json_object_get(response, "links"), *link;
    size_t index;
    if (links_are_empty(text, links))
        return;
    struct table table;
    table_begin(&table,
                (const char *const[]){"LINK", "STATE", "PARTITIONS", "FAULTS", ">CONNS", ">PACKETS",
                                      ">BYTES", ">DROPPED", ">HELD", ">REFUSED", NULL});
    json_array_foreach(links, index, link)
    {
        add_link_state(&table, link);
        table_add(&table, TABLE_PLAIN, "%" PRId64, format_number(link, "connections"));
        table_add(&table, TABLE_PLAIN, "%" PRId64, format_number(link, "units"));
        ADD_CELL(&table, TABLE_PLAIN, format_size(&cell, (uint64_t)format_number(link, "bytes")));
        table_add(&table, TABLE_PLAIN, "%" PRIu64, dropped(link));
        ADD_CELL(&table, TABLE_PLAIN,
                 format_size(&cell, (uint64_t)format_number(link, "held_bytes")));
        table_add(&table, TABLE_PLAIN, "%" PRId64, format_number(link, "refused"));
    }
    table_end(&table, colour, text);
}

static void add_route(struct table *table, json_t *route)
{
    const char *failure = json_text_at(route, "error");
    const char *listening = json_text_at(route, "listening");
    table_add(table, TABLE_PLAIN, "%s", json_text_at(route, "name"));
    table_add(table, TABLE_PLAIN, "%s", json_text_at(route, "protocol"));
    table_add(table, TABLE_PLAIN, "%s", listening[0] ? listening : json_text_at(route, "listen"));
    table_add(table, TABLE_PLAIN, "%s", json_text_at(route, "upstream"));
    const char *from = json_text_at(route, "from"), *to = json_text_at(route, "to");
    table_add(table, TABLE_PLAIN, "%s", from[0] ? from : "by address");
    table_add(table, TABLE_PLAIN, "%s", to[0] ? to : "-");
    if (failure[0])
        table_add(table, TABLE_RED, "%s", failure);
    else if (!format_true(route, "enabled"))
        table_add(table, TABLE_YELLOW, "disabled");
    else
        table_add(table, TABLE_GREEN, "%s", listening[0] ? "listening" : "enabled");
}

void format_routes(struct text *text, json_t *response, bool colour)
{
    json_t *routes = json_object_get(response, "routes"), *route;
    size_t index;
    if (json_array_size(routes) == 0) {
        text_append(text, "no routes: add one with severctl routes add NAME LISTEN UPSTREAM\n");
        return;
    }
    struct table table;
    table_begin(&table, (const char *const[]){"ROUTE", "PROTOCOL", "LISTEN", "UPSTREAM", "FROM",
                                              "TO", "STATE", NULL});
    json_array_foreach(routes, index, route) add_route(&table, route);
    table_end(&table, colour, text);
}

static void append_moment(struct text *text, json_t *thing)
{
    time_t seconds = (time_t)(format_number(thing, "set_at_ns") / (int64_t)NS_PER_S);
    struct tm moment;
    char buffer[32];
    if (!seconds || !gmtime_r(&seconds, &moment))
        return;
    strftime(buffer, sizeof(buffer), "%Y-%m-%dT%H:%M:%SZ", &moment);
    text_append(text, "%s", buffer);
    if (json_object_get(thing, "left_ns")) {
        text_append(text, ", ends in ");
        append_left(text, thing);
    }
}

void format_partitions(struct text *text, json_t *response, bool colour)
{
    json_t *partitions = json_object_get(response, "partitions"), *partition;
    size_t index;
    if (json_array_size(partitions) == 0) {
        text_append(text, "no partitions: every link is open\n");
        return;
    }
    struct table table;
    table_begin(&table, (const char *const[]){"PARTITION", "SET BY", "SET AT", "LINKS CUT", NULL});
    json_array_foreach(partitions, index, partition)
    {
        table_add(&table, TABLE_RED, "%s", json_text_at(partition, "name"));
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(partition, "set_by"));
        ADD_CELL(&table, TABLE_PLAIN, append_moment(&cell, partition));
        ADD_CELL(&table, TABLE_PLAIN,
                 format_links_short(&cell, json_object_get(partition, "links"), LINKS_SHOWN));
    }
    table_end(&table, colour, text);
}

void format_faults(struct text *text, json_t *response, bool colour)
{
    json_t *faults = json_object_get(response, "faults"), *fault;
    size_t index;
    if (json_array_size(faults) == 0) {
        text_append(text, "no faults\n");
        return;
    }
    struct table table;
    table_begin(&table, (const char *const[]){"FAULT", "TYPE", "WHERE", "PARAMETERS", ">AFFECTED",
                                              "SET BY", "SET AT", "APPLIES TO", NULL});
    json_array_foreach(faults, index, fault)
    {
        table_add(&table, TABLE_YELLOW, "%s", json_text_at(fault, "name"));
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(fault, "type"));
        ADD_CELL(&table, TABLE_PLAIN, format_fault_place(&cell, fault));
        ADD_CELL(&table, TABLE_PLAIN, format_fault_parameters(&cell, fault));
        table_add(&table, TABLE_PLAIN, "%" PRId64, format_number(fault, "touched"));
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(fault, "set_by"));
        ADD_CELL(&table, TABLE_PLAIN, append_moment(&cell, fault));
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(fault, "applied"));
    }
    table_end(&table, colour, text);
}

static void add_means(struct table *table, json_t *process, const char *key, const char *none)
{
    const char *means = json_string_value(json_object_get(process, key));
    table_add(table, means ? TABLE_GREEN : TABLE_RED, "%s", means ? means : none);
}

void format_clock_processes(struct text *text, json_t *response, bool colour)
{
    json_t *clock, *process;
    size_t index, k, count = 0;
    struct table table;
    json_array_foreach(json_object_get(response, "clocks"), index, clock)
    {
        json_array_foreach(json_object_get(clock, "processes"), k, process)
        {
            if (count++ == 0)
                table_begin(&table, (const char *const[]){"NODE", ">PID", "PROGRAM", "READS VIA",
                                                          "WAITS VIA", "PROBLEM", NULL});
            table_add(&table, TABLE_PLAIN, "%s", json_text_at(clock, "node"));
            table_add(&table, TABLE_PLAIN, "%d", (int)format_number(process, "pid"));
            table_add(&table, TABLE_PLAIN, "%s", json_text_at(process, "name"));
            add_means(&table, process, "readings", "NOTHING");
            add_means(&table, process, "waits", "nothing");
            table_add(&table, TABLE_PLAIN, "%s", json_text_at(process, "why"));
        }
    }
    if (count == 0)
        return;
    text_append(text, "\n");
    table_end(&table, colour, text);
    text_append(
        text,
        "Monotonic clocks, file and socket timestamps, and raw system calls are never shifted.\n");
}

/* Appends the measured offset, rounded to a microsecond. */
static void append_measured(struct text *text, json_t *clock)
{
    char buffer[UNITS_TEXT_MAX];
    int64_t ahead_ns = format_number(clock, "measured_ns");
    int64_t rounded_ns = clock_add(ahead_ns, ahead_ns < 0 ? -500 : 500) / 1000 * 1000;
    text_append(text, "%s",
                json_object_get(clock, "measured_ns") ? units_format_offset(rounded_ns, buffer)
                                                      : "-");
}

void format_clocks(struct text *text, json_t *response, bool colour)
{
    json_t *clocks = json_object_get(response, "clocks"), *clock;
    size_t index;
    if (json_array_size(clocks) == 0) {
        text_append(text, "no clocks: add a node with severctl nodes add NAME\n");
        return;
    }
    struct table table;
    table_begin(&table, (const char *const[]){"NODE", "CLOCK", "MEASURED", "PAGE", NULL});
    json_array_foreach(clocks, index, clock)
    {
        bool shifted = format_clock_is_shifted(clock);
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(clock, "node"));
        ADD_CELL(&table, shifted ? TABLE_YELLOW : TABLE_GREEN, format_clock_shift(&cell, clock));
        ADD_CELL(&table, TABLE_PLAIN, append_measured(&cell, clock));
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(clock, "page"));
    }
    table_end(&table, colour, text);
    format_clock_processes(text, response, colour);
}

void format_tables(struct text *text, json_t *response, bool colour)
{
    json_t *tables = json_object_get(response, "tables"), *row;
    size_t index;
    if (json_array_size(tables) == 0) {
        text_append(text, "no tables: add one with severctl tables add NAME FILE\n");
        return;
    }
    struct table table;
    table_begin(&table, (const char *const[]){"TABLE", ">VALUES", "USED BY", NULL});
    json_array_foreach(tables, index, row)
    {
        table_add(&table, TABLE_PLAIN, "%s", json_text_at(row, "name"));
        table_add(&table, TABLE_PLAIN, "%" PRId64, format_number(row, "value_count"));
        ADD_CELL(&table, TABLE_PLAIN, append_names(&cell, json_object_get(row, "used_by")));
    }
    table_end(&table, colour, text);
}
