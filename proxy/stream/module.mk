$(eval $(call module,proxy/stream,proxy/base proxy/fault proxy/io,))
$(eval $(call tests,unit,proxy/stream,proxy/stream,))
$(BUILD)/tests/unit/proxy/stream/test_dial: \
    EXTRA_LINK = -Wl,--wrap=getaddrinfo -Wl,--wrap=freeaddrinfo
