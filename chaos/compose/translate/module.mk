$(eval $(call module,chaos/compose/translate,pure proxy/base chaos/experiment,jansson))
$(eval $(call tests,unit,chaos/compose/translate,chaos/compose/translate,))
