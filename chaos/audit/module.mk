$(eval $(call module,chaos/audit,pure proxy/base chaos/check chaos/experiment chaos/history \
    chaos/workload,))
$(eval $(call tests,unit,chaos/audit,chaos/try/checks,))
