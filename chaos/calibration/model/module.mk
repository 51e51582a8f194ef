$(eval $(call module,chaos/calibration/model,pure proxy/base,))
$(eval $(call tests,unit,chaos/calibration/model,chaos/calibration/model,))
