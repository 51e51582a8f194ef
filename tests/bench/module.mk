$(eval $(call module,tests/bench/lib,proxy/base proxy/wire,))
$(eval $(call module,tests/bench/raft,proxy/base examples/common tests/bench/lib,))

# $(call benchmark,NAME,MODULES,EXTRA PACKAGES): tests/bench/NAME.c is one load generator, build/bench/NAME.
define benchmark
BENCHMARKS += $(BUILD)/bench/$(1)
OBJECTS += $(BUILD)/obj/tests/bench/$(1).o
$(BUILD)/obj/tests/bench/$(1).o: PKG_CFLAGS = $$(call pkg_cflags,$$(call all_pkgs,$(2)) $(3))
$(BUILD)/bench/$(1): MODULE = $(2) tests/bench/lib
$(BUILD)/bench/$(1): EXTRA_PKGS = $(3)
$(BUILD)/bench/$(1): $(BUILD)/obj/tests/bench/$(1).o $(call fixtures,tests/bench/$(1)) \
    $$$$(call all_archives,$(2) tests/bench/lib)
	$$(call say,LINK,$$@)$$(call link)
endef

$(eval $(call benchmark,throughput,))
$(eval $(call benchmark,roundtrip,))
$(eval $(call benchmark,connections,))
$(eval $(call benchmark,exchanges,))
$(eval $(call benchmark,idle,))
$(eval $(call benchmark,datagrams,))
$(eval $(call benchmark,delay,))
$(eval $(call benchmark,sleep,))
$(eval $(call benchmark,clock,))
$(eval $(call benchmark,disk,))
$(eval $(call benchmark,split,proxy/wire))
$(eval $(call benchmark,packets,,))
$(eval $(call benchmark,loss,,))
$(eval $(call benchmark,cable,,libnl-3.0 libnl-route-3.0))
$(eval $(call benchmark,histories,proxy/base chaos/history chaos/check,))
$(eval $(call benchmark,transactions,chaos/check))
$(eval $(call benchmark,maelstrom,chaos/maelstrom))
$(eval $(call benchmark,raft,tests/bench/raft))

.PHONY: bench-power
bench-power: all ## cut the power many times, to look for false alarms and missed bugs
	@tests/bench/power.sh $(BUILD)

# A mutant's object comes before the archives, so the linker does not take the original.
.PHONY: bench-bugs
bench-bugs: export BUGS_CC = $(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) $(LDFLAGS) -w
bench-bugs: export BUGS_LIBRARIES = $(BUILD)/obj/chaos/cli/main.o -Wl,--start-group \
    $(call all_archives,chaos/cli) -Wl,--end-group $(call pkg_libs,$(call all_pkgs,chaos/cli)) -lm $(LDLIBS)
bench-bugs: $(BUILD)/bin/sever $(BUILD)/bin/raftkv ## measure how well a simulated search finds bugs in raftkv
	@tests/bench/bugs.sh $(BUILD)

.PHONY: bench-virtual
bench-virtual: all virtual ## measure determinism and speed in virtual time; BENCH_ARGS=--help lists the sections
	@PATH="$(abspath $(BUILD))/bin:$$PATH" tests/bench/virtual.py $(BENCH_ARGS)

.PHONY: bench-published
bench-published: all virtual ## search real systems for their published bugs; BENCH_ARGS=--help lists the searches
	@PATH="$(abspath $(BUILD))/bin:$$PATH" tests/bench/published.py $(BENCH_ARGS)

.PHONY: bench-sweep
bench-sweep: all ## measure what a sweep with --server costs
	@PATH="$(abspath $(BUILD))/bin:$$PATH" tests/bench/sweep.py

.PHONY: bench-localhost
bench-localhost: all ## compare a cluster on localhost with plain loopback
	@PATH="$(abspath $(BUILD))/bin:$$PATH" tests/bench/localhost.py

.PHONY: bench-overhead
bench-overhead: all ## measure how much longer than its duration a healthy run takes
	@PATH="$(abspath $(BUILD))/bin:$$PATH" tests/bench/overhead.py $(BENCH_ARGS)

.PHONY: bench-try bench-try-bugs
bench-try-bugs: all ## measure which of raftkv's bugs `sever try` finds with only a write and a read
	@PATH="$(abspath $(BUILD))/bin:$$PATH" tests/bench/try_bugs.py $(BENCH_ARGS)
bench-try: all ## measure how long the table of `sever try` takes, and what it costs
	@PATH="$(abspath $(BUILD))/bin:$$PATH" tests/bench/try_table.py $(BENCH_ARGS)

.PHONY: bench-try-saved
bench-try-saved: all ## count how often the tests that `sever try` saves for healthy systems pass
	@PATH="$(abspath $(BUILD))/bin:$$PATH" tests/bench/try_saved.py $(BENCH_ARGS)
