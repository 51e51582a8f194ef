$(eval $(call module,chaos/sim,pure proxy/base proxy/fault chaos/check chaos/experiment \
    chaos/history chaos/nemesis chaos/workload examples/apkv/core examples/raftkv/core \
    examples/raftkv/node,))
$(eval $(call tests,unit,chaos/sim,chaos/sim,jansson))
