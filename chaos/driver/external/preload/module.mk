# This library is loaded into the user's commands, so it has no sanitizer and names no C library.
# It is embedded in sever, and needs no installation.
OBSERVER_PRELOAD := $(BUILD)/obj/chaos/driver/external/preload/preload.so

$(OBSERVER_PRELOAD): $(wildcard chaos/driver/external/preload/*.[ch]) $(STAMP)
	$(call say,CC,$<)mkdir -p $(@D) && $(CC) $(OWN_CPPFLAGS) $(call pkg_cflags,libcurl) $(STANDARD) $(WARNINGS) -O2 -s \
	    -U_FORTIFY_SOURCE -fno-stack-protector -fPIC -shared -nostdlib $(filter %.c,$^) -o $@
$(BUILD)/obj/chaos/driver/external/reply_observer.o: $(OBSERVER_PRELOAD)
