/* Sends a client's HTTP requests over one lasting connection. */
#ifndef SEVER_CHAOS_CLIENTS_HTTP_H
#define SEVER_CHAOS_CLIENTS_HTTP_H

#include <curl/curl.h>
#include <jansson.h>

#include "chaos/clients/serve.h"

struct client_request { /* Only the path is required. */
    const char *method, *host, *path;
    const char *key, *query; /* These follow the path. */
    const char *header, *body;
};

/* The options of this handle, such as a login, apply to all later requests. */
CURL *client_http_handle(void);
/* Returns 0 for a status of 2xx, and then appends the body unless `response` is NULL. The other
 * results are those in serve.h, and -ENOENT for status 404. */
[[nodiscard]]
int client_http_send(struct client_request request, struct text *response, struct error *error);
/* Returns a new reference, or NULL with an error. */
[[nodiscard]]
json_t *client_http_read_json(struct client_request request, struct error *error);

#endif
