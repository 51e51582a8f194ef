$(eval $(call module,chaos/verdict,pure proxy/base chaos/check chaos/experiment chaos/history \
    chaos/nemesis chaos/workload,jansson))
$(eval $(call tests,unit,chaos/verdict,chaos/verdict,))
