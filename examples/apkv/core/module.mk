$(eval $(call module,examples/apkv/core,pure proxy/base examples/common,))
$(eval $(call tests,unit,examples/apkv/core,examples/apkv/core,))
$(eval $(call tests,sim,examples/apkv,chaos/sim,))
