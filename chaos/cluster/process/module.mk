$(eval $(call module,chaos/cluster/process,proxy/base proxy/clock proxy/wire,))
$(eval $(call tests,unit,chaos/cluster/process,chaos/cluster/process,))
