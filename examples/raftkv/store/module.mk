$(eval $(call module,examples/raftkv/store,proxy/base examples/raftkv/core,))
$(eval $(call tests,unit,examples/raftkv/store,examples/raftkv/store,))
