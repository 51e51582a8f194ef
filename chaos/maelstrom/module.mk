$(eval $(call module,chaos/maelstrom,pure proxy/base proxy/fault chaos/check/txn \
    chaos/sim/events.h,jansson))
$(eval $(call tests,unit,chaos/maelstrom,chaos/maelstrom,))
