$(eval $(call module,chaos/draft,pure proxy/base chaos/calibration/model chaos/experiment chaos/nemesis \
    chaos/try/checks/list.h chaos/try/checks/options.h,jansson))
$(eval $(call tests,unit,chaos/draft,chaos/draft,))
