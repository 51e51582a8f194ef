$(eval $(call module,chaos/draft,pure proxy/base chaos/calibration/model chaos/experiment chaos/nemesis,jansson))
$(eval $(call tests,unit,chaos/draft,chaos/draft,))
