# `sever doctor` embeds this program. Like the replacement vDSO, it ignores the user's flags. It is
# an empty file for processors that have no such vDSO.
CLOCK_PROBE := $(BUILD)/obj/proxy/clock/probe/probe
$(CLOCK_PROBE): proxy/clock/probe/probe.c proxy/clock/preload/vdso.c $(wildcard proxy/clock/preload/*.h) $(STAMP)
	$(call say,LINK,$@)mkdir -p $(@D) && $(if $(CLOCK_ENTRY),$(CC) $(OWN_CPPFLAGS) $(STANDARD) $(WARNINGS) -O2 \
	    -ffreestanding -fno-stack-protector -nostdlib -static -s $(filter %.c,$^) -o,touch) $@
$(BUILD)/obj/chaos/cli/doctor_node.o: $(CLOCK_PROBE)
