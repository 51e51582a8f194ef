$(eval $(call module,chaos/localhost,proxy/base proxy/clock proxy/io/socket.h proxy/lab/gateway.h \
    proxy/lab/message.h proxy/packet/loopback.h proxy/wire/lab_census.h proxy/wire/lab_entry.h \
    chaos/process chaos/experiment,))
$(eval $(call tests,unit,chaos/localhost,chaos/localhost,))
