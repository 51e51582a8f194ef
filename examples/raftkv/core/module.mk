$(eval $(call module,examples/raftkv/core,pure,))
$(eval $(call tests,unit,examples/raftkv/core,examples/raftkv/core,))
$(eval $(call tests,sim,examples/raftkv,chaos/sim,))
