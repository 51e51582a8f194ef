$(eval $(call module,chaos/try,proxy/base chaos/terminal chaos/verdict chaos/check chaos/experiment chaos/history chaos/nemesis chaos/report \
    chaos/report/html chaos/draft chaos/run chaos/search chaos/process/log_file.h chaos/process/machine.h chaos/try/checks chaos/try/plan chaos/try/pool,))
$(eval $(call tests,unit,chaos/try,chaos/try,))
