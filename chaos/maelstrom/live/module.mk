$(eval $(call module,chaos/maelstrom/live,proxy/base proxy/clock chaos/cluster/process \
    chaos/maelstrom,))
