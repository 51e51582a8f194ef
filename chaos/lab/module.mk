$(eval $(call module,chaos/lab,proxy/base proxy/clock proxy/fault proxy/wire chaos/experiment chaos/process chaos/client chaos/timeline chaos/workload,libcurl))
$(eval $(call tests,unit,chaos/lab,chaos/lab,))
