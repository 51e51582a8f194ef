$(eval $(call module,chaos/maelstrom/live,proxy/base proxy/clock chaos/process \
    chaos/maelstrom,))
