$(eval $(call module,chaos/check,pure proxy/base chaos/experiment chaos/history,))
$(eval $(call tests,unit,chaos/check,chaos/check,))
$(eval $(call tests,unit,chaos/check/txn,chaos/check,))
