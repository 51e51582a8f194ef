/* Runs changes of the lab one at a time, in order of arrival, while their requests wait
 * (wait.h). */
#ifndef SEVER_PROXY_API_V1_LAB_CHANGES_H
#define SEVER_PROXY_API_V1_LAB_CHANGES_H

#include <stdbool.h>

#include "proxy/api/api.h"
#include "proxy/api/wait.h"

struct api;

/* Holds a request's change until the response has been sent. */
struct api_lab_wait {
    struct api_wait wait; /* This must be the first member. It links the queue. */
    struct api_lab_change change;
};

/* The first change in this queue is in progress. A zeroed struct is an empty queue. */
struct api_lab_changes {
    struct api_lab_wait *first, *last;
};

/* Starts or queues the change. Returns true if it has finished, and false if the request must
 * wait. */
bool api_lab_changes_submit(struct api *api, struct api_lab_wait *wait);
/* Runs the lab's pending steps on the control thread. */
void api_lab_changes_run(struct api *api);
/* Ends all waits, because severd is exiting. */
void api_lab_changes_close(struct api *api);

#endif
