$(eval $(call module,proxy/wire,proxy/base proxy/fault/ruleset.h proxy/fault/ruleset_parameters.h \
    proxy/fault/ruleset_parameter_text.h \
    proxy/fault/ruleset_text.h,jansson libcurl))
$(eval $(call tests,unit,proxy/wire,proxy/wire,))
