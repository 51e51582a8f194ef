$(eval $(call module,chaos/maelstrom,pure proxy/base proxy/fault chaos/check chaos/history \
    chaos/experiment chaos/nemesis chaos/sim/events.h \
    chaos/sim/network.h chaos/sim/rules.h,jansson))
$(eval $(call tests,unit,chaos/maelstrom,chaos/maelstrom,))
