/* Manages the streams of GET /v1/capture. */
#ifndef SEVER_PROXY_API_V1_CAPTURES_H
#define SEVER_PROXY_API_V1_CAPTURES_H

#include <stdbool.h>
#include <stdint.h>

struct api;
struct api_capture_stream;

/* A zeroed struct is ready for use. */
struct api_capture_streams {
    struct api_capture_stream *first;
    bool resumed;        /* A stream was resumed, so libmicrohttpd must run. */
    uint64_t checked_ns; /* the time of the last check for disconnected peers */
};

/* Resumes streams that have data, and aborts those whose peer has disconnected. Every api_run calls
 * this before it runs libmicrohttpd. */
void api_captures_run(struct api *api);
/* Returns 0 if libmicrohttpd must run at once, and UINT64_MAX if nothing is due. */
uint64_t api_captures_deadline_ns(const struct api *api);
/* Ends all captures, and spends up to half a second sending the rest of their files. */
void api_captures_close(struct api *api);

#endif
