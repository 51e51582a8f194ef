/* What severd does with the rights of the user who runs it, and who may ask for it.
 *
 * Anybody who reaches the API may lead connections between TCP and UDP addresses and set faults on
 * them: that they could do without severd. What they could not is for severd's own user, for root,
 * and for whoever has the token: unix sockets, ports below the unprivileged ones, sockets beside
 * others on one port (spread), the clocks of processes, labs and their packets. Adopted nodes are
 * for them, too, and for who may open the socket of root's container engine. */
#ifndef SEVER_PROXY_API_ACCESS_PERMISSIONS_H
#define SEVER_PROXY_API_ACCESS_PERMISSIONS_H

#include "proxy/base/error.h"
#include "proxy/fault/ruleset.h"

struct api_call;

struct api_need {
    const char *what; /* "labs are changed" */
    enum { API_ABOUT_LAB, API_ABOUT_ADOPTED, API_ABOUT_PACKETS /* of both */ } about;
};

/* 0 unless a node of the lab asks, over a unix socket, for over TCP it reaches nothing here: it
 * must not lift its own cut. So nobody in another network namespace is served without a token while
 * there is a lab. -EPERM. */
int api_check_place(const struct api_call *call, struct error *error);
/* 0 when who asks has these rights; else -EPERM, with what to do. */
int api_check_permissions(const struct api_call *call, const struct api_need *need,
                          struct error *error);
/* Returns 0 if the caller may replace the current ruleset with `next` (protected.h), -EPERM if
 * not, or the error of an invalid ruleset. Every request that changes the ruleset calls this. */
int api_check_change(const struct api_call *call, const struct ruleset *next, struct error *error);

#endif
