$(eval $(call module,chaos/try/pool,pure proxy/base,))
$(eval $(call tests,unit,chaos/try/pool,chaos/try/pool,))
