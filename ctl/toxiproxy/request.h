/* Sends requests to Toxiproxy's API. */
#ifndef SEVER_CTL_TOXIPROXY_REQUEST_H
#define SEVER_CTL_TOXIPROXY_REQUEST_H

#include <jansson.h>

#include "proxy/base/error.h"

struct cli_server {
    const char *url;   /* The default scheme is http. */
    const char *token; /* "" if there is none */
};

/* Requests /proxies, followed by the segments up to the first NULL. Takes ownership of `body`,
 * which may be NULL. Unless `response` is NULL, it gets a new reference to a JSON object. A refusal
 * has the message "HTTP STATUS: REASON". */
[[nodiscard]]
int cli_request(const struct cli_server *server, const char *method, const char *const segments[],
                json_t *body, json_t **response, struct error *error);

#endif
