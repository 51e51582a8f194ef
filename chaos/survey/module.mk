$(eval $(call module,chaos/survey,proxy/base chaos/cluster chaos/compose chaos/draft chaos/driver chaos/experiment \
    chaos/localhost/procfile.h chaos/process chaos/run chaos/search chaos/terminal chaos/try/checks/options.h \
    chaos/workload,))
$(eval $(call tests,unit,chaos/survey,chaos/survey,))
