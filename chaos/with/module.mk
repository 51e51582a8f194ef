$(eval $(call module,chaos/with,proxy/base chaos/terminal chaos/verdict proxy/clock proxy/fault/ruleset.h proxy/fault/type.h proxy/io \
    proxy/nft proxy/wire ctl/lib chaos/cluster chaos/process chaos/experiment chaos/nemesis \
    chaos/run/service_table.h proxy/packet/conntrack.h,libnl-3.0))
$(eval $(call tests,unit,chaos/with,chaos/with,))
