#include "proxy/daemon/lab_memory.h"

#include <errno.h>
#include <unistd.h>

#include "proxy/lab/lab.h"
#include "proxy/packet/ring.h"

uint64_t lab_memory_bytes(void)
{
    long pages = sysconf(_SC_PHYS_PAGES), page_bytes = sysconf(_SC_PAGESIZE);
    uint64_t usual = PACKET_RING_BYTES * LAB_NODES_MAX;
    uint64_t quarter = pages > 0 && page_bytes > 0 ? (uint64_t)pages / 4 * (uint64_t)page_bytes : 0;
    return quarter > usual ? quarter : usual;
}

int lab_memory_check(uint64_t ring_bytes, size_t nodes, struct error *error)
{
    uint64_t most = nodes ? lab_memory_bytes() / nodes : UINT64_MAX;
    if (ring_bytes <= most)
        return 0;
    return error_set(error, -EINVAL,
                     "a lab's receive buffers can use at most %llu MiB on this machine: with %zu "
                     "nodes, including the gateway, the limit is %llu bytes each",
                     (unsigned long long)lab_memory_bytes() >> 20, nodes, (unsigned long long)most);
}
