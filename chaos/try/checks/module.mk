$(eval $(call module,chaos/try/checks,proxy/base chaos/audit chaos/calibration chaos/check \
    chaos/experiment,jansson))
$(eval $(call tests,unit,chaos/try/checks,chaos/try/checks,))
