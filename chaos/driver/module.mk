$(eval $(call module,chaos/driver,proxy/base chaos/driver/external chaos/driver/resp chaos/experiment chaos/history \
    chaos/calibration/model chaos/process/reach.h chaos/workload,jansson libcurl libpq))
$(eval $(call tests,unit,chaos/driver,chaos/driver,))
