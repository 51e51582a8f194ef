$(eval $(call module,chaos/driver/calibration,pure proxy/base,))
$(eval $(call tests,unit,chaos/driver/calibration,chaos/driver/calibration,))
