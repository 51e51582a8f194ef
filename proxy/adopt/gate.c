#include "proxy/adopt/gate.h"

#include <string.h>

const struct gate_way *gate_choose_way(const char *name)
{
    bool ebpf = name ? strcmp(name, gate_by_ebpf.name) == 0 : gate_by_ebpf.probe() == 0;
    return ebpf ? &gate_by_ebpf : &gate_by_nftables;
}

const unsigned char *gate_known_mac(const struct packet_cables *cables, size_t index)
{
    static const unsigned char none[FRAME_MAC];
    return packet_cables_by_mac(cables, cables->list[index].mac) ? cables->list[index].mac : none;
}
