$(eval $(call module,chaos/check/txn,pure proxy/base chaos/check/check.h chaos/history,))
$(eval $(call tests,unit,chaos/check/txn,chaos/check/txn,))
