$(eval $(call module,chaos/report,proxy/base chaos/terminal chaos/verdict chaos/check chaos/disk chaos/driver chaos/experiment \
    chaos/history chaos/nemesis chaos/report/html/html.h chaos/report/html/summary.h \
    chaos/try/checks/tally.h,jansson))
$(eval $(call tests,unit,chaos/report,chaos/report,))
