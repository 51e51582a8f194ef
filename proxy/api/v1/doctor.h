/* Produces the responses to GET /v1/doctor, which take a few tenths of a second each. */
#ifndef SEVER_PROXY_API_V1_DOCTOR_H
#define SEVER_PROXY_API_V1_DOCTOR_H

#include <jansson.h>

#include "proxy/api/wait.h"

struct api;
struct api_examination;

struct api_doctor {
    int over_fd;                     /* an eventfd that signals the end of the examination */
    struct api_examination *running; /* the examination in progress, or NULL */
    struct api_wait *first;          /* the list of waiting requests */
    json_t *result;                  /* the result of the last examination, or NULL */
};

/* Returns 0 or a negative errno. */
[[nodiscard]]
int api_doctor_open(struct api_doctor *doctor);
/* Resumes the waiting requests if the examination has finished. Every api_run calls this before it
 * runs libmicrohttpd. */
void api_doctor_run(struct api *api);
/* Waits for a running examination. Call this before stopping libmicrohttpd. It is safe even if
 * api_doctor_open has failed. */
void api_doctor_close(struct api *api);

#endif
