# The replacement vDSO is built for processors that have an entry file. It uses no libc, and only
# the integer registers that its entry saves. clock_inject.c embeds it.
# It ignores the user's flags, because hardening options insert calls to libc.
CLOCK_ENTRY := $(wildcard proxy/clock/vdso/entry_$(firstword $(subst -, ,$(shell $(CC) -dumpmachine 2>/dev/null))).S)
CLOCK_IMAGE := $(BUILD)/obj/proxy/clock/vdso/image.so
$(CLOCK_IMAGE): $(CLOCK_ENTRY) $(wildcard proxy/clock/vdso/*.c) $(addprefix proxy/clock/,preload/deadlines.c \
    preload/page.c preload/vdso.c vdso/image.ld clock_page.h) $(wildcard proxy/clock/*/*.h) proxy/base/clock_rule.h $(STAMP)
	$(call say,LINK,$@)mkdir -p $(@D) && $(CC) $(OWN_CPPFLAGS) $(STANDARD) $(WARNINGS) -O2 -fPIC -ffreestanding \
	    -fvisibility=hidden -fno-stack-protector -fasynchronous-unwind-tables -mgeneral-regs-only -nostdlib \
	    -fno-strict-aliasing -shared -s -Wl,-T,$(filter %.ld,$^),-soname,linux-vdso.so.1,-z,defs,--hash-style=both \
	    -Wl,--eh-frame-hdr,--build-id=none $(filter %.c %.S,$^) -o $@
$(BUILD)/obj/proxy/clock/clock_inject.o: $(if $(CLOCK_ENTRY),$(CLOCK_IMAGE))
