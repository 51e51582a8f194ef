$(eval $(call module,chaos/run,proxy/base chaos/terminal chaos/verdict proxy/fault/type.h proxy/kubernetes proxy/wire chaos/audit chaos/check chaos/cluster chaos/history chaos/localhost/procfile.h chaos/compose chaos/process chaos/image chaos/driver \
    chaos/calibration chaos/calibration/model chaos/driver/external/answer.h chaos/driver/external/check_status.h chaos/driver/external/calibrated.h chaos/driver/external/inbox.h chaos/driver/external/write_first.h chaos/draft/secrets.h \
    chaos/driver/external/programs.h chaos/experiment chaos/nemesis chaos/report chaos/sim chaos/try/checks chaos/virtual chaos/workload ctl/lib/table.h,))
$(eval $(call tests,unit,chaos/run,chaos/run,))
$(eval $(call tests,unit,chaos/run/sim,chaos/run,))
$(eval $(call tests,unit,chaos/run/guest,chaos/run,))
$(eval $(call tests,unit,chaos/run/pod,chaos/run,))
