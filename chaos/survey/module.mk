$(eval $(call module,chaos/survey,proxy/base chaos/cluster chaos/compose chaos/draft chaos/experiment \
    chaos/localhost/procfile.h chaos/process chaos/run chaos/search chaos/terminal chaos/try/checks/options.h,))
$(eval $(call tests,unit,chaos/survey,chaos/survey,))
