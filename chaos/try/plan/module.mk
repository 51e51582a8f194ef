$(eval $(call module,chaos/try/plan,pure proxy/base chaos/check chaos/draft chaos/experiment chaos/nemesis \
    chaos/try/pool/task.h,jansson))
$(eval $(call tests,unit,chaos/try/plan,chaos/try/plan,))
