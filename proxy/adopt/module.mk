$(eval $(call module,proxy/adopt,proxy/base proxy/fault proxy/io proxy/nft proxy/packet \
    proxy/wire/runtime_call.h,jansson libnl-3.0 libnl-route-3.0))
$(eval $(call tests,unit,proxy/adopt,proxy/adopt,))
