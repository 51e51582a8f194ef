/* Removes settings whose duration has expired, even if the client that made them is gone. This
 * header is internal to proxy/api. */
#ifndef SEVER_API_ENDS_H
#define SEVER_API_ENDS_H

#include <stdint.h>

struct api;

struct api_ends {
    uint64_t version; /* of the ruleset that next_ns is of */
    uint64_t next_ns; /* when something ends next; UINT64_MAX: nothing does */
};

void api_ends_open(struct api *api);
/* Takes back what is over, as one change. To be called when the ruleset may have changed, and at
 * next_ns. */
void api_ends_run(struct api *api);

#endif
