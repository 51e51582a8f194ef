$(eval $(call module,examples/raftkv/server,proxy/base proxy/io examples/common \
    examples/common/net examples/common/store examples/raftkv/node,))
$(eval $(call program,raftkv,examples/raftkv/server))
$(eval $(call tests,unit,examples/raftkv/server,examples/raftkv/server,))
