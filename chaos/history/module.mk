$(eval $(call module,chaos/history,pure proxy/base,jansson))
$(eval $(call tests,unit,chaos/history,chaos/history,))
