/* Removes settings whose duration has expired, even if the client that made them is gone. This
 * header is internal to proxy/api. */
#ifndef SEVER_API_EXPIRY_H
#define SEVER_API_EXPIRY_H

#include <stdint.h>

struct api;

struct api_expiry {
    uint64_t version; /* the ruleset version for which next_ns was computed */
    uint64_t next_ns; /* the next expiry, or UINT64_MAX if there is none */
};

void api_expiry_open(struct api *api);
/* Removes all expired rules in one change. Call this at next_ns, and whenever the ruleset may have
 * changed. */
void api_expiry_run(struct api *api);

#endif
