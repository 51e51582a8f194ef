$(eval $(call module,chaos/verdict,pure proxy/base,))
