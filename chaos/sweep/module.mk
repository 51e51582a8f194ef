$(eval $(call module,chaos/sweep,proxy/base proxy/wire ctl/lib chaos/terminal chaos/verdict chaos/process \
    chaos/check chaos/report chaos/run/directory.h chaos/with chaos/experiment/cluster.h,jansson))
$(eval $(call tests,unit,chaos/sweep,chaos/sweep,))
