$(eval $(call module,examples/common,pure proxy/base,))
$(eval $(call tests,unit,examples/common,examples/common,))
