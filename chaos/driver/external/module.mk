$(eval $(call module,chaos/driver/external,proxy/base chaos/history/history.h chaos/history/txn.h chaos/history/transcript.h \
    proxy/wire/lab_image.h chaos/calibration/model chaos/driver/resp chaos/process \
    chaos/experiment proxy/clock,jansson libcurl))
$(eval $(call tests,unit,chaos/driver/external,chaos/driver/external,))
