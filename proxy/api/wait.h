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

/* This is the first member of a handler's per-request state, which starts zeroed and is freed with
 * the request. The request stays alive until the wait is over. */
struct api_wait {
    struct api_wait *next; /* the link in the owner's queue */
    struct MHD_Connection *connection;
    bool over, suspended;
};

/* The handler calls this. It returns false if the work is done and the handler may respond. */
bool api_wait_begin(struct api_wait *wait);
/* Resumes the request. This may be called before api_wait_begin. */
void api_wait_end(struct api *api, struct api_wait *wait);

#endif
