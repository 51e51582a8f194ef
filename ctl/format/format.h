/* Formats severd's responses (proxy/doc/API.md) as text. The functions are pure. A missing key
 * reads as empty or 0. */
#ifndef SEVER_CTL_FORMAT_FORMAT_H
#define SEVER_CTL_FORMAT_FORMAT_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "proxy/base/json_text.h"
#include "proxy/base/text.h"

/* These return object[key], or 0 or false if it is missing. */
int64_t format_number(json_t *object, const char *key);
bool format_true(json_t *object, const char *key);

/* Formats the response to GET /v1/status from the severd at `url`. */
void format_status(struct text *text, json_t *status, const char *url);
/* Formats only the lines of that text that are about partitions and other faults. */
void format_active_faults(struct text *text, json_t *status);
/* Formats the nodes of GET /v1/run as a table, which a blank line follows. */
void format_cluster(struct text *text, json_t *nodes, bool colour);
/* These format the responses to GET /v1/nodes, /v1/links and so on as tables, or as a sentence if
 * they are empty. `colour` enables terminal colours. */
void format_nodes(struct text *text, json_t *response, bool colour);
void format_links(struct text *text, json_t *response, bool colour);
void format_routes(struct text *text, json_t *response, bool colour);
void format_partitions(struct text *text, json_t *response, bool colour);
void format_faults(struct text *text, json_t *response, bool colour);
void format_clocks(struct text *text, json_t *response, bool colour);
/* Appends a blank line and a table of the processes of the response's "clocks", if there are
 * any. */
void format_clock_processes(struct text *text, json_t *response, bool colour);
void format_tables(struct text *text, json_t *response, bool colour);
/* Formats the nodes and ports of GET /v1/lab. */
void format_lab(struct text *text, json_t *response, bool colour);
void format_lab_connections(struct text *text, json_t *response, bool colour);

/* Appends the fault in the words of its command, such as "delay n1<->n2 80ms". */
void format_fault(struct text *text, json_t *fault, const char *place);
/* Appends text such as "80ms±20ms normal", "5% toxicity 50%" or "10mbit burst 64KiB". */
void format_fault_parameters(struct text *text, json_t *fault);
/* Appends the fault's link or route, such as "n1->n2" or "route n2 upstream". */
void format_fault_place(struct text *text, json_t *fault);
/* Appends at most `limit` links and then "and N more". Opposite links are merged into "n1<->n3". */
void format_links_short(struct text *text, json_t *links, size_t limit);
/* Appends text such as "+2ms drift 50ppm" or "true time". */
void format_clock_shift(struct text *text, json_t *clock);
bool format_clock_is_shifted(json_t *clock);
/* Formats a "ruleset" event as one line, without a newline. */
void format_event(struct text *text, json_t *data);
/* Formats any other event, such as "lab", in the same way. */
void format_news(struct text *text, const char *event, json_t *data);
/* Appends text such as " for 30s" if the partition or fault has a duration. */
void format_span(struct text *text, json_t *thing);
/* Appends a size with at most one decimal, such as "512", "64KiB" or "1.5MiB". */
void format_size(struct text *text, uint64_t bytes);
/* Appends text such as "1 fault" or "2 faults". `thing` is the singular noun. */
void format_count(struct text *text, int64_t count, const char *thing);
/* Appends text such as "1d02h", "2h03m", "4m05s" or "6s". */
void format_uptime(struct text *text, uint64_t uptime_ns);

#endif
