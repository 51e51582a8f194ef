# This library is loaded into the user's commands, so it has no sanitizer. Like the clock's library,
# it works with any C library. It is embedded in sever, and needs no installation.
OBSERVER_PRELOAD := $(BUILD)/obj/chaos/driver/external/preload/preload.so

$(OBSERVER_PRELOAD): $(wildcard chaos/driver/external/preload/*.[ch]) proxy/clock/clock_elf.c \
    proxy/clock/clock_program.h $(addprefix $(BUILD)/obj/proxy/clock/preload/,next.o vdso.o empty-libc.so) $(STAMP)
	$(call say,CC,$<)mkdir -p $(@D) && $(CC) $(OWN_CPPFLAGS) $(call pkg_cflags,libcurl) $(STANDARD) $(WARNINGS) -O2 -s \
	    -U_FORTIFY_SOURCE -fno-stack-protector -fno-delete-null-pointer-checks -fPIC -shared -nostdlib \
	    -Wl,--no-as-needed $(filter %.c %.o %.so,$^) -o $@
$(BUILD)/obj/chaos/driver/external/reply_observer.o: $(OBSERVER_PRELOAD)
