/* Delivers events to the listeners of GET /v1/events through bounded queues, without blocking.
 *
 * An event is built once and shared. A listener with nothing to send is suspended in libmicrohttpd
 * until the next event. A listener whose queue is full is disconnected. */
#ifndef SEVER_API_LISTENERS_H
#define SEVER_API_LISTENERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>
#include <microhttpd.h>

#include "proxy/api/api.h"

struct api_event;
struct api_listener;

/* A zeroed struct is ready for use. */
struct api_listeners {
    struct api_listener *first;
    size_t count;          /* the number of listeners that are not closing */
    bool resumed;          /* A listener was resumed, so libmicrohttpd must run. */
    uint64_t heartbeat_ns; /* when the next heartbeat is due; meaningful while count > 0 */
    struct api_event *history[API_LISTENER_EVENTS_MAX]; /* a ring buffer of recent changes */
    size_t history_count;                               /* the number of changes ever recorded */
};

/* Publishes a change of the ruleset. `changes` is a borrowed array of strings. */
void api_listeners_report_change(struct api_listeners *listeners, uint64_t version, const char *by,
                                 json_t *changes);
/* Publishes an event that does not change the ruleset. It is not kept in the history. */
void api_listeners_report_news(struct api_listeners *listeners, uint64_t version, const char *type,
                               const char *by, const char *text);
/* Sends a heartbeat if it is due. */
void api_listeners_run(struct api_listeners *listeners, uint64_t version, uint64_t now_ns);
/* Returns 0 if libmicrohttpd must run at once, and UINT64_MAX if there are no listeners. */
uint64_t api_listeners_deadline_ns(const struct api_listeners *listeners);

/* Creates the response for a new listener. Unless `since` is NULL, the changes after that version
 * are replayed. Returns NULL if too many listeners are connected. */
struct MHD_Response *api_listeners_add(struct api_listeners *listeners,
                                       struct MHD_Connection *connection, const uint64_t *since,
                                       uint64_t version, const char *by, uint64_t now_ns);

/* Ends every listener so that libmicrohttpd can stop, and forgets the history. */
void api_listeners_close(struct api_listeners *listeners);

#endif
