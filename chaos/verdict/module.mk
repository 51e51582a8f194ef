$(eval $(call module,chaos/verdict,pure proxy/base chaos/nemesis,))
$(eval $(call tests,unit,chaos/verdict,chaos/verdict,))
