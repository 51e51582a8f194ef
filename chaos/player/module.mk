$(eval $(call module,chaos/player,proxy/base proxy/wire chaos/cluster chaos/driver \
    chaos/experiment chaos/nemesis,))
$(eval $(call tests,unit,chaos/player,chaos/player,))
