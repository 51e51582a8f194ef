$(eval $(call module,examples/apkv/server,proxy/base proxy/io examples/apkv/core \
    examples/raftkv/node/frame.h examples/raftkv/server/incoming.h \
    examples/raftkv/server/listener.h examples/raftkv/server/signals.h \
    examples/raftkv/store/store.h,))
$(eval $(call program,apkv,examples/apkv/server))
$(eval $(call tests,unit,examples/apkv/server,examples/apkv/server,))
