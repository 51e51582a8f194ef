$(eval $(call module,chaos/wrap,proxy/base proxy/wire chaos/cluster chaos/disk/control.h chaos/draft chaos/driver \
    chaos/experiment chaos/image chaos/nemesis chaos/process chaos/run chaos/search chaos/survey chaos/terminal \
    chaos/report/report.h ctl/lib/table.h,))
$(eval $(call tests,unit,chaos/wrap,chaos/wrap,))
