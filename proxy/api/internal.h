/* Declares what the files of proxy/api share. */
#ifndef SEVER_API_INTERNAL_H
#define SEVER_API_INTERNAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>
#include <microhttpd.h>

#include "proxy/api/access/permissions.h"
#include "proxy/api/api.h"
#include "proxy/api/expiry.h"
#include "proxy/api/listeners.h"
#include "proxy/api/supervisor.h"
#include "proxy/api/toxiproxy/lookup.h"
#include "proxy/api/v1/captures.h"
#include "proxy/api/v1/doctor.h"
#include "proxy/api/v1/lab_changes.h"
#include "proxy/api/v1/lab_processes.h"
#include "proxy/api/wait.h"
#include "proxy/base/random.h"
#include "proxy/base/text.h"

enum {
    API_SEGMENT_MAX = 256, /* the size of a decoded path segment, including the NUL */
    API_TOKEN_MAX = 256,   /* the size of a token, including the NUL */
    API_OK = 200,
    API_CREATED = 201,
    API_ACCEPTED = 202,
    API_NO_CONTENT = 204,
    API_LATER = 102, /* The handler is called again when the request is resumed. */
};

/* Serves one listening socket. */
struct api_server {
    struct api *api;
    struct MHD_Daemon *daemon;
    int listener;
    bool unix_socket;
    bool paused; /* No connections are accepted until api->accept_ns. */
    unsigned connection_count;
};

struct api_connection {
    struct api_server *server;
    struct MHD_Connection *connection;
    struct api_connection *next, **link;
    uint64_t deadline_ns; /* when the connection times out, or UINT64_MAX for never */
};

struct api {
    struct api_backend backend;
    struct api_server servers[API_SERVERS_MAX];
    size_t server_count;
    int epoll_fd;       /* Watches the listening sockets and libmicrohttpd's epoll descriptors. */
    uint64_t accept_ns; /* when paused servers accept again, or UINT64_MAX if none is paused */
    struct api_connection *connections;
    uint64_t now_ns;   /* the time passed to the current api_run */
    size_t body_bytes; /* the total size of the bodies being received, at most API_BODIES_MAX */
    bool was_large;    /* A large body or response has left holes in the heap. */
    bool resumed;      /* A request was resumed, so libmicrohttpd must run. */
    struct api_expiry expiry;
    struct api_listeners listeners;
    struct api_lab_changes lab_changes;
    struct api_lab_process lab_processes[WIRE_LAB_NODES_MAX];
    struct api_wait *adopting; /* the queue of adoptions and releases, whose head is in progress */
    struct api_capture_streams captures;
    struct api_doctor doctor;
    struct api_supervisor supervisor;
    struct toxiproxy_lookups lookups;
    json_t *originals; /* See toxiproxy/originals.h. */
    struct api_options options;
    char token[API_TOKEN_MAX]; /* options.token points here */
    struct random_stream request_ids;
};

/* Holds a request and its response while it is being handled. */
struct api_call {
    struct api *api;
    const struct api_server *server;
    struct MHD_Connection *connection;
    char name[API_SEGMENT_MAX]; /* the {name} of the path, decoded */
    char by[RULESET_NAME_MAX];
    json_t *body;                  /* the JSON object of a POST, PUT or PATCH, or NULL */
    json_t *result;                /* the response body that the handler sets, or NULL */
    struct text text;              /* If not empty, this encoded JSON replaces `result`. */
    struct MHD_Response *response; /* If the handler sets this, it replaces both bodies. */
    struct api_wait *wait;         /* the deferred work of this request, or NULL */
};

/* Handles the call. Returns a successful HTTP status, a negative errno with *error, or
 * API_LATER. */
typedef int (*api_handler)(struct api_call *call, struct error *error);

struct api_query {
    const char *key, *example; /* The example value appears in the error for a missing value. */
};

struct api_path {
    const char *method, *pattern;
    api_handler handler;
    const struct api_query *query; /* the allowed query keys, ending with a NULL key, or NULL */
    const struct api_need *need;   /* the required permission, or NULL if anyone may call it */
};
extern const struct api_path api_paths[];
extern const size_t api_path_count;

/* Finds the endpoint for a method and an undecoded path, and writes the value of {name}. HEAD
 * matches GET, except on the endless streams of events and captures. On failure, returns NULL and
 * sets *error to -ENOENT with the closest path, -EOPNOTSUPP with the allowed methods in `allow`, or
 * -EINVAL if the name is too long. */
[[nodiscard]]
const struct api_path *api_find_path(const char *method, const char *path,
                                     char name[API_SEGMENT_MAX], char *allow, size_t size,
                                     struct error *error);

/* libmicrohttpd calls these functions of request.c with a struct api_server as their context. */
enum MHD_Result api_handle_request(void *server, struct MHD_Connection *connection, const char *url,
                                   const char *method, const char *version, const char *upload_data,
                                   size_t *upload_data_size, void **request);
void api_complete_request(void *server, struct MHD_Connection *connection, void **request,
                          enum MHD_RequestTerminationCode why);

/* connection.c */

/* libmicrohttpd calls this with a struct api_server when a connection opens or closes. */
void api_note_connection(void *server, struct MHD_Connection *connection, void **context,
                         enum MHD_ConnectionNotificationCode what);
/* Closes the connection of `server` (of any server if NULL) that has the nearest deadline. It
 * spares event listeners, and connections that were opened or used in this api_run. */
void api_end_nearest(const struct api *api, const struct api_server *server);
void api_end_overdue(const struct api *api); /* Closes the connections that have timed out. */
/* Returns whether the peer has closed or half-closed the connection. This is meant for streaming
 * responses, during which the client sends nothing. */
bool api_is_gone(struct MHD_Connection *connection);
/* Closes a connection with RST, so that the kernel discards the data that is still unsent. */
void api_reset(struct MHD_Connection *connection);
void api_set_deadline(struct MHD_Connection *connection, uint64_t deadline_ns);

/* authorization.c */

/* Returns whether the call has arrived on a socket that refuses all changes. */
bool api_is_read_only(const struct api_call *call);
/* Returns whether an Authorization header, which may be NULL, carries the token. The comparison
 * takes the same time for all wrong tokens of one length. */
bool api_is_authorized(const char *authorization, const char *token);

/* call.c */

const struct ruleset *api_current(const struct api_call *call);
/* Returns -ENOENT with "there is no WHAT 'NAME'". For "node", it also lists the existing nodes. */
[[nodiscard]]
int api_no_such(const struct api_call *call, const char *what, struct error *error);
/* Returns whether the fault refers to the table. */
bool api_names_table(const struct ruleset_fault *fault, const char *table);
/* Percent-decodes a query value, and reports whether it is present. Returns -EINVAL if it is
 * malformed. */
[[nodiscard]]
int api_get_query(const struct api_call *call, const char *key, char buffer[API_SEGMENT_MAX],
                  bool *there, struct error *error);
/* Creates a JSON string from text that may be NULL or invalid UTF-8. */
json_t *api_json_text(const char *text);
/* Writes the name "PREFIX-N" with the lowest positive N for which `taken` returns false. */
void api_choose_name(const struct ruleset *ruleset, const char *prefix,
                     bool (*taken)(const struct ruleset *ruleset, const char *name), char *name,
                     size_t size);

/* apply.c */

/* Activates `next` without asking for permissions, and notifies the listeners and the supervisor.
 * Returns the backend's result. */
[[nodiscard]]
int api_change(struct api *api, const struct ruleset *next, const char *by, struct error *error);
/* Activates `next` and notifies the listeners. Returns 0, or a negative errno that status_of maps
 * to a fitting status. error->code may differ, and be that of the failed system call. */
[[nodiscard]]
int api_apply(struct api_call *call, const struct ruleset *next, struct error *error);
/* Works like api_apply for a change of one element. The place "faults[7].delay_ns" becomes
 * "delay_ns", and "faults[7]" becomes empty. */
[[nodiscard]]
int api_apply_element(struct api_call *call, const struct ruleset *next, const char *array,
                      size_t index, struct error *error);

/* adopted.c */

void api_adopted_run(struct api *api);
void api_adopted_close(struct api *api);

/* The handlers are in v1/, with one file for each resource. */
json_t *api_cut_mechanism(const struct api_status *status);
[[nodiscard]]
int api_get_status(struct api_call *call, struct error *error);
[[nodiscard]]
int api_get_ruleset(struct api_call *call, struct error *error);
[[nodiscard]]
int api_put_ruleset(struct api_call *call, struct error *error);
[[nodiscard]]
int api_list_nodes(struct api_call *call, struct error *error);
[[nodiscard]]
int api_add_node(struct api_call *call, struct error *error);
[[nodiscard]]
int api_get_node(struct api_call *call, struct error *error);
[[nodiscard]]
int api_remove_node(struct api_call *call, struct error *error);
[[nodiscard]]
int api_summarize_links(struct api_call *call, struct error *error);
[[nodiscard]]
int api_list_links(struct api_call *call, struct error *error);
[[nodiscard]]
int api_list_routes(struct api_call *call, struct error *error);
[[nodiscard]]
int api_add_route(struct api_call *call, struct error *error);
[[nodiscard]]
int api_get_route(struct api_call *call, struct error *error);
[[nodiscard]]
int api_patch_route(struct api_call *call, struct error *error);
[[nodiscard]]
int api_remove_route(struct api_call *call, struct error *error);
[[nodiscard]]
int api_list_faults(struct api_call *call, struct error *error);
[[nodiscard]]
int api_add_fault(struct api_call *call, struct error *error);
[[nodiscard]]
int api_get_fault(struct api_call *call, struct error *error);
[[nodiscard]]
int api_list_requests(struct api_call *call, struct error *error);
[[nodiscard]]
int api_patch_fault(struct api_call *call, struct error *error);
[[nodiscard]]
int api_remove_fault(struct api_call *call, struct error *error);
[[nodiscard]]
int api_remove_faults(struct api_call *call, struct error *error);
[[nodiscard]]
int api_list_partitions(struct api_call *call, struct error *error);
[[nodiscard]]
int api_add_partition(struct api_call *call, struct error *error);
[[nodiscard]]
int api_get_partition(struct api_call *call, struct error *error);
[[nodiscard]]
int api_remove_partition(struct api_call *call, struct error *error);
[[nodiscard]]
int api_remove_partitions(struct api_call *call, struct error *error);
[[nodiscard]]
int api_list_clocks(struct api_call *call, struct error *error);
[[nodiscard]]
int api_put_clock(struct api_call *call, struct error *error);
[[nodiscard]]
int api_remove_clock(struct api_call *call, struct error *error);
[[nodiscard]]
int api_list_tables(struct api_call *call, struct error *error);
[[nodiscard]]
int api_add_table(struct api_call *call, struct error *error);
[[nodiscard]]
int api_get_table(struct api_call *call, struct error *error);
[[nodiscard]]
int api_remove_table(struct api_call *call, struct error *error);
[[nodiscard]]
int api_get_lab(struct api_call *call, struct error *error);
[[nodiscard]]
int api_put_lab(struct api_call *call, struct error *error);
[[nodiscard]]
int api_remove_lab(struct api_call *call, struct error *error);
[[nodiscard]]
int api_add_lab_node(struct api_call *call, struct error *error);
[[nodiscard]]
int api_remove_lab_node(struct api_call *call, struct error *error);
[[nodiscard]]
int api_move_lab_node(struct api_call *call, struct error *error);
[[nodiscard]]
int api_list_processes(struct api_call *call, struct error *error);
[[nodiscard]]
int api_put_process(struct api_call *call, struct error *error);
[[nodiscard]]
int api_put_lab_process(struct api_call *call, struct error *error);
[[nodiscard]]
int api_restart_lab_process(struct api_call *call, struct error *error);
[[nodiscard]]
int api_get_run(struct api_call *call, struct error *error);
[[nodiscard]]
int api_play_step(struct api_call *call, struct error *error);
[[nodiscard]]
int api_end_steps(struct api_call *call, struct error *error);
[[nodiscard]]
int api_wait_for_cluster(struct api_call *call, struct error *error);
[[nodiscard]]
int api_list_disks(struct api_call *call, struct error *error);
[[nodiscard]]
int api_get_log(struct api_call *call, struct error *error);
[[nodiscard]]
int api_add_lab_port(struct api_call *call, struct error *error);
[[nodiscard]]
int api_remove_lab_port(struct api_call *call, struct error *error);
[[nodiscard]]
int api_list_lab_connections(struct api_call *call, struct error *error);
[[nodiscard]]
int api_get_adopted(struct api_call *call, struct error *error);
[[nodiscard]]
int api_adopt(struct api_call *call, struct error *error);
[[nodiscard]]
int api_release(struct api_call *call, struct error *error);
[[nodiscard]]
int api_get_doctor(struct api_call *call, struct error *error);
[[nodiscard]]
int api_get_openapi(struct api_call *call, struct error *error);
[[nodiscard]]
int api_get_events(struct api_call *call, struct error *error);
[[nodiscard]]
int api_get_capture(struct api_call *call, struct error *error);

#endif
