$(eval $(call module,proxy/daemon,proxy/adopt proxy/api proxy/base proxy/capture proxy/clock \
    proxy/datagram proxy/fault proxy/io proxy/nft proxy/kubernetes/agent proxy/lab proxy/match \
    proxy/packet proxy/stream proxy/wire,))
$(eval $(call program,severd,proxy/daemon))
$(eval $(call tests,unit,proxy/daemon,proxy/daemon,))
