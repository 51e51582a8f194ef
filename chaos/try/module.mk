$(eval $(call module,chaos/try,proxy/base chaos/terminal chaos/verdict chaos/check chaos/experiment chaos/history chaos/nemesis chaos/report \
    chaos/report/html chaos/draft chaos/run chaos/search,))
$(eval $(call tests,unit,chaos/try,chaos/try,))
