/* A cached read never reaches the disk, so `read-error` keeps evicting the node's files.
 *
 * During that fault, sever-disk lets the kernel drop a file's pages whenever it is opened, even the
 * mapped ones. It is therefore enough to open each file. The server cannot evict pages itself,
 * because the kernel may be waiting for its reply while it holds one of them. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_PAGE_CACHE_H
#define SEVER_CHAOS_CLUSTER_LOCAL_PAGE_CACHE_H

struct cluster_disk;

/* Evicts the files if the disk has that fault, and the next eviction is due. */
void page_cache_evict(struct cluster_disk *disk);

#endif
