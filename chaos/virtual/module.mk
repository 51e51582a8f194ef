$(eval $(call module,chaos/virtual,proxy/base chaos/process,))
$(eval $(call tests,unit,chaos/virtual,chaos/virtual,))
