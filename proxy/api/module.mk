$(eval $(call module,proxy/api,proxy/base proxy/fault/ruleset.h proxy/fault/ruleset_parameters.h \
    proxy/fault/ruleset_parameter_text.h proxy/fault/ruleset_text.h proxy/fault/type.h \
    proxy/fault/requests.h proxy/wire,libmicrohttpd))
$(eval $(call tests,unit,proxy/api,proxy/api proxy/io,))
