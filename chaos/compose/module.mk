$(eval $(call module,chaos/compose,proxy/base chaos/compose/translate chaos/experiment,jansson))
