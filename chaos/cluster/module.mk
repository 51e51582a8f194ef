$(eval $(call module,chaos/cluster,proxy/base proxy/clock proxy/fault/ruleset.h proxy/wire \
    proxy/fault/type.h proxy/fault/stage/dns_message.h \
    chaos/process chaos/image chaos/disk chaos/driver chaos/driver/external chaos/experiment \
    chaos/calibration/model chaos/driver/resp chaos/check/liveness/silence.h chaos/check/liveness/readiness.h \
    chaos/draft/facts.h chaos/draft/secret_suspects.h chaos/draft/stores.h \
    chaos/localhost chaos/nemesis chaos/workload proxy/kubernetes proxy/kubernetes/gateway,\
    libnl-3.0 libcurl))
$(eval $(call tests,unit,chaos/cluster,chaos/cluster,))
$(eval $(call tests,unit,chaos/cluster/adopted,chaos/cluster,))
$(eval $(call tests,unit,chaos/cluster/local,chaos/cluster,))
