$(eval $(call module,chaos/compose,proxy/base chaos/compose/translate chaos/draft chaos/experiment,jansson))
