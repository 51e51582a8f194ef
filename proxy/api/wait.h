/* Defers the response to a request until work that runs elsewhere has finished.
 *
 * The handler starts the work, registers the call and returns API_LATER. libmicrohttpd suspends the
 * connection and serves the others. When the work is done, the handler is called again with
 * call->wait, and responds. A peer that disconnects in between is not noticed until then. */
#ifndef SEVER_API_WAIT_H
#define SEVER_API_WAIT_H

#include <stdbool.h>

#include <microhttpd.h>

struct api;

/* The first member of what its owner keeps for the request, which is freed with the request; until
 * it is over the request stays. Zero-initialise. */
struct api_wait {
    struct api_wait *next; /* for its owner */
    struct MHD_Connection *connection;
    bool over, suspended;
};

/* The handler calls this. It returns false if the work is done and the handler may respond. */
bool api_wait_begin(struct api_wait *wait);
/* Also before it has begun to wait. */
void api_wait_end(struct api *api, struct api_wait *wait);

#endif
