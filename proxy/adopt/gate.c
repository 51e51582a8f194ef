#include "proxy/adopt/gate.h"

#include <string.h>

const struct gate_way *gate_choose_way(const char *name)
{
    bool ebpf = name ? strcmp(name, gate_by_ebpf.name) == 0 : gate_by_ebpf.probe() == 0;
    return ebpf ? &gate_by_ebpf : &gate_by_nftables;
}
