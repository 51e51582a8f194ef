$(eval $(call module,proxy/packet,proxy/base proxy/capture proxy/fault proxy/io proxy/match,))
$(eval $(call tests,unit,proxy/packet,proxy/packet,libnl-route-3.0))
