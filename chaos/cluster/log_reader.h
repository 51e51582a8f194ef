/* Follows the logs of a node's command and of its sidecar processes while they grow. */
#ifndef SEVER_CHAOS_CLUSTER_LOG_READER_H
#define SEVER_CHAOS_CLUSTER_LOG_READER_H

#include "chaos/cluster/cluster.h"

struct log_reader;

/* The reader skips the lines that are already there. The logs need not exist yet. */
struct log_reader *log_reader_create(const struct real_cluster *cluster, size_t node);
/* Appends the lines that have been completed since the last call. */
void log_reader_read(struct log_reader *reader, struct text *lines);
/* Accepts NULL. It does not use the cluster, which may be gone already. */
void log_reader_destroy(struct log_reader *reader);

#endif
