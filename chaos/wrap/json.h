/* Describes a wrapped cluster for `sever wrap --json`. */
#ifndef SEVER_CHAOS_WRAP_JSON_H
#define SEVER_CHAOS_WRAP_JSON_H

#include "chaos/cluster/cluster.h"
#include "proxy/wire/lab.h"

/* Writes one line of JSON to `fd`. `directory` is absolute, and `page_port` is 0 if there is no web
 * UI. Returns 0 or -errno. */
[[nodiscard]]
int wrap_json_write(int fd, const struct real_cluster *cluster, const struct wire_lab *lab,
                    const char *directory, unsigned page_port, struct error *error);

#endif
