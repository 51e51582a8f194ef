$(eval $(call module,chaos/maelstrom,pure proxy/base proxy/fault chaos/check chaos/history \
    chaos/nemesis/shapes.h chaos/sim/events.h chaos/sim/network.h,jansson))
$(eval $(call tests,unit,chaos/maelstrom,chaos/maelstrom,))
