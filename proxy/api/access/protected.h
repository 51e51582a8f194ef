/* Finds the changes of a ruleset that another local user may not make.
 *
 * Anyone may remove a route, partition, fault or clock setting, as Toxiproxy's clients do. Each
 * function returns a description of the first protected change, such as "setting a clock", and
 * writes its JSON path to `place`. It returns NULL if there is none. `next` must be valid. */
#ifndef SEVER_PROXY_API_ACCESS_PROTECTED_H
#define SEVER_PROXY_API_ACCESS_PROTECTED_H

#include "proxy/base/error.h"
#include "proxy/fault/ruleset.h"

struct api_call;

/* Finds changes that use the permissions of severd's user: privileged routes and clocks. */
const char *protected_find_privileged(const struct api_call *call, const struct ruleset *next,
                                      char place[ERROR_PLACE_MAX]);
/* Finds changes that affect the nodes of the lab. */
const char *protected_find_in_lab(const struct api_call *call, const struct ruleset *next,
                                  char place[ERROR_PLACE_MAX]);
/* Finds changes that affect adopted nodes. */
const char *protected_find_in_adopted(const struct api_call *call, const struct ruleset *next,
                                      char place[ERROR_PLACE_MAX]);

#endif
