$(eval $(call module,proxy/clock,proxy/base,))
$(eval $(call tests,unit,proxy/clock,proxy/clock,))

# The preload library: no sanitizer whatever CONFIG says, for it is loaded into other programs;
# only what is marked as exported is visible; bound at load, so that no call runs the linker. Callers
# may give NULL where libc's headers forbid it, and the kernel doesn't.
# It is linked against an empty stand-in for libc, so that it has no symbol versions at all. It then
# loads beside an older C library, and dlvsym, which sanitizers use, accepts its functions for every
# version.
CLOCK_LIBRARY := $(BUILD)/lib/libsever-clock.so
CLOCK_LIBRARY_OBJECTS := $(patsubst %.c,$(BUILD)/obj/%.o,$(wildcard proxy/clock/preload/*.c))
OBJECTS += $(CLOCK_LIBRARY_OBJECTS)
EXTRA_OUTPUTS += $(CLOCK_LIBRARY)
unsanitized = $(filter-out -fsanitize% -fprofile% --coverage,$(1))

$(CLOCK_LIBRARY_OBJECTS): $(BUILD)/obj/%.o: %.c $(STAMP)
	$(call say,CC,$<)mkdir -p $(@D) && $(CC) $(ALL_CPPFLAGS) -std=c11 $(WARNINGS) -O2 -g $(call unsanitized,$(CFLAGS)) -fPIC \
	    -fvisibility=hidden -fno-delete-null-pointer-checks -MMD -MP -c $< -o $@
CLOCK_EMPTY_LIBC := $(BUILD)/obj/proxy/clock/preload/empty-libc.so
$(CLOCK_EMPTY_LIBC): $(STAMP)
	$(call say,LINK,$@)mkdir -p $(@D) && $(CC) -shared -nostdlib -Wl,-soname,libc.so.6 -x c /dev/null -o $@
$(CLOCK_LIBRARY): $(CLOCK_LIBRARY_OBJECTS) $(CLOCK_EMPTY_LIBC)
	$(call say,LINK,$@)mkdir -p $(@D) && $(CC) $(call unsanitized,$(CFLAGS) $(LDFLAGS)) -shared -nostdlib \
	    -Wl,-soname,$(@F) -Wl,-z,undefs -Wl,-z,now -Wl,-z,relro -Wl,--no-as-needed $^ -lgcc -o $@

# The replaced vDSO, where there is an entry for the processor: without libc, and with integer
# registers only, which is all that its entry saves. It becomes part of this folder's archive.
# It ignores the user's flags, because hardening options insert calls to libc.
CLOCK_ENTRY := $(wildcard proxy/clock/vdso/entry_$(firstword $(subst -, ,$(shell $(CC) -dumpmachine 2>/dev/null))).S)
CLOCK_IMAGE := $(BUILD)/obj/proxy/clock/vdso/image.so
$(CLOCK_IMAGE): $(CLOCK_ENTRY) $(wildcard proxy/clock/vdso/*.c) $(addprefix proxy/clock/,preload/deadlines.c \
    preload/page.c preload/vdso.c vdso/image.ld clock_page.h) $(wildcard proxy/clock/*/*.h) proxy/base/clock_rule.h $(STAMP)
	$(call say,LINK,$@)mkdir -p $(@D) && $(CC) $(OWN_CPPFLAGS) -std=c11 $(WARNINGS) -O2 -fPIC -ffreestanding \
	    -fvisibility=hidden -fno-stack-protector -fasynchronous-unwind-tables -mgeneral-regs-only -nostdlib \
	    -fno-strict-aliasing -shared -s -Wl,-T,$(filter %.ld,$^),-soname,linux-vdso.so.1,-z,defs,--hash-style=both \
	    -Wl,--eh-frame-hdr,--build-id=none $(filter %.c %.S,$^) -o $@
$(CLOCK_IMAGE).o: proxy/clock/vdso/embed.S $(CLOCK_IMAGE)
	$(call say,CC,$<)$(CC) -DIMAGE_FILE='"$(CLOCK_IMAGE)"' -c $< -o $@
$(call archive,proxy/clock): $(if $(CLOCK_ENTRY),$(CLOCK_IMAGE).o)
