$(eval $(call module,examples/apkv/server,proxy/base proxy/io examples/apkv/core \
    examples/common examples/common/net examples/common/store,))
$(eval $(call program,apkv,examples/apkv/server))
$(eval $(call tests,unit,examples/apkv/server,examples/apkv/server,))
