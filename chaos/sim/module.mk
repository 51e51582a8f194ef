$(eval $(call module,chaos/sim,pure proxy/base proxy/fault chaos/audit chaos/check chaos/disk chaos/experiment \
    chaos/history chaos/nemesis chaos/verdict chaos/workload examples/apkv/core examples/raftkv/core \
    examples/common/store examples/raftkv/node,))
$(eval $(call tests,unit,chaos/sim,chaos/sim,jansson))
