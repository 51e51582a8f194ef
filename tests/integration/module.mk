# Each directory tests one program or one subcommand of sever, and lib has the shared fixtures.
INTEGRATION_MODULES := proxy/base proxy/io proxy/wire proxy/clock
$(foreach directory,$(filter-out workload,$(patsubst tests/integration/%/,%,$(wildcard tests/integration/*/))), \
    $(eval $(call tests,integration,$(directory),$(INTEGRATION_MODULES),)))
$(eval $(call tests,integration,workload,chaos/driver chaos/process,))

# pytest runs these from the source tree.
integration_ALL += $(wildcard tests/integration/*/test_*.py)

# The tests have no network, so Vitest and Jest are installed beforehand.
build/test-runners/.tried: $(wildcard tests/integration/run/runners/*)
	$(call say,NPM,$(@D))tests/npm-install.sh tests/integration/run/runners $(@D)
# The same holds for the scenarios in Go and Java, which are compiled only once.
build/fixture-%/.tried: $(wildcard tests/languages/* examples/fixtures/go/* examples/fixtures/raft/* \
    examples/fixtures/java/pom.xml examples/fixtures/java/src/main/java/sever/*)
	$(call say,BUILD,$(@D))tests/languages/build.sh $* $(@D)
build-tests: $$(if $$(filter %/test_fixtures.py,$$(TESTS)), \
    build/test-runners/.tried build/fixture-go/.tried build/fixture-java/.tried)

# This preload library makes calls fail for test_torture. It is built without a sanitizer, and it
# leaves allocations to the sanitizer if the program has one.
FAILING_LIBRARY := $(BUILD)/lib/libsever-failing.so
FAILING_OBJECT := $(BUILD)/obj/tests/integration/severd/preload/failing.o
OBJECTS += $(FAILING_OBJECT)
$(FAILING_OBJECT): tests/integration/severd/preload/failing.c $(STAMP)
	$(call say,CC,$<)mkdir -p $(@D) && $(CC) $(OWN_CPPFLAGS) $(STANDARD) $(WARNINGS) -O2 -g -fPIC \
	    $(if $(filter asan tsan,$(CONFIG)),,-DFAILING_ALLOCATIONS) -MMD -MP -c $< -o $@
$(FAILING_LIBRARY): $(FAILING_OBJECT)
	$(call say,LINK,$@)mkdir -p $(@D) && $(CC) -shared -Wl,-z,defs $^ -ldl -o $@
$(BUILD)/tests/integration/severd/test_torture: | $(FAILING_LIBRARY)

# test_clock_vdso needs its probe linked in each of these ways, regardless of CONFIG.
probe_dynamic := gcc
probe_static := gcc -static
probe_pie := gcc -static-pie
probe_sanitized := gcc -fsanitize=address
probe_tsan := $(CLANG) -fsanitize=thread
probe_musl := musl-gcc -static
probe_musl-dynamic := musl-gcc
CLOCK_PROBES := $(addprefix $(BUILD)/probes/,dynamic static pie sanitized tsan musl musl-dynamic)
$(CLOCK_PROBES): tests/integration/severd/clock/probe.c proxy/clock/preload/kernel.h
	$(call say,LINK,$@)mkdir -p $(@D) && $(probe_$(@F)) -I. -D_GNU_SOURCE $< -o $@
$(BUILD)/probes/ntp.py: tests/integration/severd/clock/ntp.py
	@install -D -m 644 $< $@
$(BUILD)/tests/integration/severd/test_clock_vdso: | $(CLOCK_PROBES) $(BUILD)/probes/ntp.py
$(BUILD)/tests/integration/severctl/test_severctl: | $(BUILD)/probes/static

.PHONY: torture
torture: $(PROGRAMS) $(BUILD)/tests/integration/severd/test_torture ## fail each allocation and system call of severd in turn (long)
	@SEVER_TORTURE=all $(RUN_ENV) $(BUILD)/tests/integration/severd/test_torture

.PHONY: reference
reference: $(PROGRAMS) ## rewrite the man pages and the manual's tables of options from the programs' help
	$(Q)PATH='$(abspath $(BUILD))/bin':"$$PATH" python3 tests/integration/documents/usage.py
