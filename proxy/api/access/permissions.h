/* Decides who may request the operations that use the privileges of severd's user.
 *
 * Anyone who reaches the API may relay between TCP and UDP addresses and set faults on that
 * traffic, because they could do so without severd. Only severd's own user, root and holders of the
 * token may use Unix sockets, privileged ports, shared ports (spread), the clocks of processes, and
 * labs and their packets. The same applies to adopted nodes, which are also open to users who may
 * open the socket of root's container runtime. */
#ifndef SEVER_PROXY_API_ACCESS_PERMISSIONS_H
#define SEVER_PROXY_API_ACCESS_PERMISSIONS_H

#include "proxy/base/error.h"
#include "proxy/fault/ruleset.h"

struct api_call;

struct api_need {
    const char *what; /* the operation, such as "changing a lab" */
    enum { API_SCOPE_LAB, API_SCOPE_ADOPTED, API_SCOPE_PACKETS /* a lab or adopted nodes */ } scope;
};

/* Returns whether the kernel identifies the caller as severd's user or as root. */
bool api_is_own_user(const struct api_call *call);
/* Keeps a lab node from healing its own partition. While a lab is up, returns -EPERM for a request
 * without the token that comes over a Unix socket from another network namespace. Nodes cannot
 * reach the API over TCP. */
[[nodiscard]]
int api_check_namespace(const struct api_call *call, struct error *error);
/* Returns 0 if the caller has these permissions, and otherwise -EPERM with advice. */
[[nodiscard]]
int api_check_permissions(const struct api_call *call, const struct api_need *need,
                          struct error *error);
/* Returns 0 if the caller may replace the current ruleset with `next` (protected.h), -EPERM if
 * not, or the error of an invalid ruleset. Every request that changes the ruleset calls this. */
[[nodiscard]]
int api_check_change(const struct api_call *call, const struct ruleset *next, struct error *error);

#endif
