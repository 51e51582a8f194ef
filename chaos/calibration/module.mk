$(eval $(call module,chaos/calibration,proxy/base chaos/calibration/model chaos/driver \
    chaos/driver/external chaos/experiment chaos/history chaos/process/reach.h chaos/workload,jansson))
$(eval $(call tests,unit,chaos/calibration,chaos/try/checks,))
