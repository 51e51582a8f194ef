$(eval $(call module,examples/common/store,proxy/base,))
$(eval $(call tests,unit,examples/common/store,examples/common/store,))
