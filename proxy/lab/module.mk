$(eval $(call module,proxy/lab,proxy/base proxy/io proxy/packet proxy/stream,libnl-3.0 libnl-route-3.0))
$(eval $(call tests,unit,proxy/lab,proxy/lab proxy/wire,))
