/* The cluster's key `allow`, which lists the servers outside it that it may reach. */
#ifndef SEVER_CHAOS_EXPERIMENT_ALLOW_H
#define SEVER_CHAOS_EXPERIMENT_ALLOW_H

#include "proxy/base/error.h"

#define ALLOW_ALL "all" /* This value of the key opens everything. */
enum { ALLOW_SERVERS_MAX = 64 };

struct document_node;
struct reader;

/* Checks that an entry is HOST:PORT or an absolute path. The error has no place. */
[[nodiscard]]
int experiment_check_allowed(const char *server, struct error *error);
/* Reads the key, after the cluster's network. */
[[nodiscard]]
int experiment_read_allow(const struct reader *reader, const struct document_node *list);

#endif
