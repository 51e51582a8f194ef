/* Declares what client.c and events.c share. This header is internal to proxy/wire. */
#ifndef SEVER_WIRE_CLIENT_INTERNAL_H
#define SEVER_WIRE_CLIENT_INTERNAL_H

#include <curl/curl.h>

#include "proxy/base/text.h"
#include "proxy/wire/client.h"

enum { WIRE_RESPONSE_MAX = 64 * 1024 * 1024 }; /* The largest ruleset has fewer bytes. */

struct wire_client {
    CURL *curl;
    char *url;         /* the given URL without its token */
    char *base;        /* the URL to which paths are appended */
    char *socket_path; /* the Unix socket's path, or NULL */
    int socket_fd;     /* That path refers to this descriptor, unless it is -1. */
    char *by;
    char *token; /* the bearer token, or NULL */
    uint64_t timeout_ns;
    wire_wait_fn wait; /* the callback during waits, or NULL */
    void *wait_context;
    struct text received; /* This is the body of the current response. */
};

/* Resets the curl handle, and sets the URL, options and headers that every request needs. The
 * caller frees the headers after the exchange. Returns -EINVAL if the path does not begin with
 * /v1. */
[[nodiscard]]
int wire_client_prepare(struct wire_client *client, const char *path, struct curl_slist **headers,
                        struct error *error);
/* Turns a curl failure into an error with advice, and returns its code. */
[[nodiscard]]
int wire_client_explain(const struct wire_client *client, CURLcode result, struct error *error);
/* Turns a status above 299 and the body in client->received into an error, and returns its code. */
[[nodiscard]]
int wire_client_refusal(const struct wire_client *client, long status, struct error *error);

#endif
