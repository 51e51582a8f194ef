$(eval $(call module,proxy/nft,proxy/base,libnl-3.0))
