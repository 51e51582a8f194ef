$(eval $(call module,chaos/run,proxy/base proxy/kubernetes chaos/check chaos/cluster chaos/cluster/process chaos/driver \
    chaos/experiment chaos/nemesis chaos/report chaos/sim,))
$(eval $(call tests,unit,chaos/run,chaos/run,))
