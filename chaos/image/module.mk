$(eval $(call module,chaos/image,proxy/base chaos/process,jansson libarchive zlib))
