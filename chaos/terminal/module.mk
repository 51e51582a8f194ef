$(eval $(call module,chaos/terminal,proxy/base chaos/verdict/outcome.h,))
