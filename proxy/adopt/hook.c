#include "proxy/adopt/hook.h"

#include <string.h>

const struct hook_method *hook_choose_method(const char *name)
{
    bool ebpf = name ? strcmp(name, hook_by_ebpf.name) == 0 : hook_by_ebpf.probe() == 0;
    return ebpf ? &hook_by_ebpf : &hook_by_nftables;
}
