$(eval $(call module,chaos/search,proxy/base chaos/terminal chaos/verdict chaos/process chaos/experiment chaos/nemesis \
    chaos/cluster/validate.h chaos/image/cache.h chaos/report chaos/run chaos/sim chaos/virtual/record.h,))
$(eval $(call tests,unit,chaos/search,chaos/search ctl,))
