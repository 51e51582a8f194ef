$(eval $(call module,examples/common/net,proxy/base proxy/io examples/common,))
$(eval $(call tests,unit,examples/common/net,examples/common/net,))
