$(eval $(call module,examples/raftkv/server,proxy/base proxy/io examples/raftkv/node \
    examples/raftkv/store,))
$(eval $(call program,raftkv,examples/raftkv/server))
$(eval $(call tests,unit,examples/raftkv/server,examples/raftkv/server,))
