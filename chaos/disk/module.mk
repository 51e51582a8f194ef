$(eval $(call module,chaos/disk,pure proxy/base,))
$(eval $(call tests,unit,chaos/disk,chaos/disk,))
