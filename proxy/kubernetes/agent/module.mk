$(eval $(call module,proxy/kubernetes/agent,proxy/base proxy/fault/ruleset.h proxy/kubernetes \
    proxy/wire,jansson))
$(eval $(call tests,unit,proxy/kubernetes/agent,proxy/kubernetes/agent,))
