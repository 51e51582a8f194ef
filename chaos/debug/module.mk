$(eval $(call module,chaos/debug,proxy/base proxy/capture proxy/wire chaos/cluster chaos/disk chaos/experiment chaos/process \
    chaos/image chaos/report chaos/run chaos/terminal chaos/verdict chaos/virtual,))
$(eval $(call tests,unit,chaos/debug,chaos/debug,))
