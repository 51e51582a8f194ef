$(eval $(call module,proxy/kubernetes/gateway,proxy/api/api.h proxy/base proxy/fault/ruleset.h \
    proxy/io/socket.h proxy/kubernetes proxy/wire,))
$(eval $(call tests,unit,proxy/kubernetes/gateway,proxy/kubernetes/gateway,))
