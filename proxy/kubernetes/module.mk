$(eval $(call module,proxy/kubernetes,proxy/base proxy/fault/ruleset.h proxy/wire,jansson libcurl))
$(eval $(call tests,unit,proxy/kubernetes,proxy/kubernetes,))
