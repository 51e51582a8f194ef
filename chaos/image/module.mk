$(eval $(call module,chaos/image,proxy/base chaos/process,jansson libarchive zlib))
$(eval $(call tests,unit,chaos/image,chaos/image,))
