$(eval $(call module,chaos/driver/resp,proxy/base chaos/history/history.h chaos/workload/resp.h,))
