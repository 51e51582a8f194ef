$(eval $(call module,examples/raftkv/node,pure proxy/base examples/common examples/common/store \
    examples/raftkv/core,))
$(eval $(call tests,unit,examples/raftkv/node,examples/raftkv/node,))
