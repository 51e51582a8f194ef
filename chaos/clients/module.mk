$(eval $(call module,chaos/clients,proxy/base,jansson libcurl))
