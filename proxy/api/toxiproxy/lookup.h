/* Resolves the host names on which a request wants to listen, while the API serves others. */
#ifndef SEVER_PROXY_API_TOXIPROXY_LOOKUP_H
#define SEVER_PROXY_API_TOXIPROXY_LOOKUP_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

struct api;
struct api_call;

struct toxiproxy_lookups {
    int over_fd;                    /* A thread signals this eventfd when it has finished. */
    struct toxiproxy_lookup *first; /* the lookups for which requests are waiting */
};

[[nodiscard]]
int toxiproxy_lookups_open(struct toxiproxy_lookups *lookups); /* Returns 0 or -errno. */
/* Resumes all requests. Threads that hang are left to end by themselves. */
void toxiproxy_lookups_close(struct api *api);
/* Resumes the requests whose names are resolved, or whose time is over. */
void toxiproxy_lookups_run(struct api *api);
uint64_t toxiproxy_lookups_deadline_ns(const struct toxiproxy_lookups *lookups);

/* Suspends the request (wait.h) until each key of `hosts` has its result from toxiproxy_look_up. A
 * name without an answer in time keeps its value. `hosts` must live as long as the request. Returns
 * false, and suspends nothing, if no thread can be started. */
bool toxiproxy_lookups_begin(struct api_call *call, json_t *hosts);

#endif
