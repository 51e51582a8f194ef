$(eval $(call module,chaos/nemesis,pure proxy/base proxy/fault/ruleset.h chaos/check \
    chaos/disk/fault.h chaos/experiment chaos/workload/resp.h,jansson))
$(eval $(call tests,unit,chaos/nemesis,chaos/nemesis,))
