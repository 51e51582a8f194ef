$(eval $(call module,examples/apkv/core,pure proxy/base examples/raftkv/node/bytes.h \
    examples/raftkv/node/command_line.h examples/raftkv/node/resp.h,))
$(eval $(call tests,unit,examples/apkv/core,examples/apkv/core,))
$(eval $(call tests,sim,examples/apkv,chaos/sim,))
