# Defines the targets that users run. `make help` lists every target that has a "##" comment.

UNIT_JOBS ?= $(shell nproc)
# Tests and benchmarks read the details of a run from its output.
export SEVER_VERBOSE := 1
RUN_ENV := SEVER_BIN_DIR=$(abspath $(BUILD))/bin SEVER_SOURCE_DIR=$(CURDIR)
ifeq ($(CONFIG),asan)
# Detecting the use of a stack frame after its return would slow down the simulations.
RUN_ENV += ASAN_OPTIONS=detect_leaks=1:detect_stack_use_after_return=0:verify_asan_link_order=0 \
    UBSAN_OPTIONS=print_stacktrace=1
endif
ifeq ($(CONFIG),tsan)
# ThreadSanitizer's shadow memory needs a fixed address layout, so randomization is turned off.
# It must leave the limit on core files alone, because the nodes would inherit the change.
RUN_ENV += TEST_WRAPPER="setarch -R" TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1:disable_coredump=0
endif

ifneq ($(filter asan tsan,$(CONFIG)),)
# A seed gives the same result in every build, and the other builds run all seeds. Sanitizer builds
# are up to 15 times slower, so they run only enough to cover the code paths.
RUN_ENV += SEVER_SIM_SEEDS=$${SEVER_SIM_SEEDS:-15}
endif

.PHONY: help deps deps-build deps-lint install uninstall page dist deb image debug clang asan tsan coverage fuzz-build check \
    check-fuzz test test-all web-tools ci valgrind demo lint oracles fuzz kernel soak soak-connections bench bench-labs

help: ## print this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' \
	    Makefile tests/targets.mk tests/*/module.mk
	@echo '  CONFIG=debug|clang|asan|tsan|coverage|fuzz selects the build, and V=1 prints the commands'
	@echo '  WERROR=1 makes warnings errors, which is the default for make ci and for every CONFIG but release'
	@echo '  ONLY=stream/test_cut selects tests by any part of their path, and TIMES=50 repeats them'
	@echo '  JOBS=1 runs one test at a time, and STRICT=1 fails on a skip or repetition that is not expected'

deps: ## install all dependencies on Debian 12 (as root), or list the missing ones
	@.ci/deps build clients page manual dist image test test-all lint
deps-build:
	@.ci/deps build
deps-lint:
	@.ci/deps build clients lint
web-tools: ## download esbuild and dygraphs with npm, for a system without suitable packages
	@npm install --prefix build/web-tools --ignore-scripts --no-audit --no-fund esbuild@0.17.19 dygraphs@2.2.1

page: ## build the simulator as one HTML file for `sever page`: build/share/sever/page.html
	@.ci/deps build page
	@$(MAKE) --no-print-directory -j$(UNIT_JOBS) all $(SIM_PAGE)
	@echo '$(SIM_PAGE) is built: `$(BUILD)/bin/sever page` opens it'

.PHONY: manual
manual: ## build the manual as a web site with a search: build/manual/index.html
	@.ci/deps manual
	@$(MAKE) --no-print-directory --silent $(BUILD)/manual-search.js
	@python3 chaos/web/manual/build.py $(BUILD)/manual-search.js $(BUILD)/manual
$(BUILD)/manual-search.js: chaos/web/manual/search.ts
	$(call say,BUNDLE,$<)$(call bundle)
$(BUILD)/tests/browser/test_manual: $(BUILD)/manual-search.js

.PHONY: virtual
virtual: ## build and cache the kernel for --virtual, from Debian's source or from LINUX_TARBALL
	@.ci/deps virtual
	@chaos/virtual/kernel/build.sh '$(BUILD)'

PREFIX ?= /usr/local
install: all ## install programs, manuals and examples in PREFIX (/usr/local), under DESTDIR if it is set
	@.ci/install install '$(BUILD)' '$(DESTDIR)$(PREFIX)'
uninstall: ## remove what make install installed
	@.ci/install uninstall '$(BUILD)' '$(DESTDIR)$(PREFIX)'
dist: ## build an archive that runs from any directory without packages: build/sever-VERSION-ARCH.tar.gz
	@.ci/deps build clients page dist
	@$(MAKE) --no-print-directory -j$(UNIT_JOBS) all $(SIM_PAGE)
	@.ci/linux-source '$(abspath $(BUILD))'
	@.ci/dist '$(abspath $(BUILD))'
deb: ## build a Debian package for this release and architecture: build/sever_VERSION_ARCHITECTURE.deb
	@.ci/deps build clients page package
	@$(MAKE) --no-print-directory -j$(UNIT_JOBS) all $(SIM_PAGE)
	@.ci/linux-source '$(abspath $(BUILD))'
	@.ci/deb '$(abspath $(BUILD))'
image: ## build two container images, one with the proxy alone and one with all programs: build/*-image.tar
	@.ci/deps build clients page image
	@$(MAKE) --no-print-directory -j$(UNIT_JOBS) all $(SIM_PAGE)
	@.ci/linux-source '$(abspath $(BUILD))'
	@.ci/image '$(abspath $(BUILD))'

demo: deps-build ## partition real Raft clusters to show a minority shutting down and a split brain
	@tests/progress.sh Sever $(MAKE) --no-print-directory -j$(UNIT_JOBS) all
	@examples/split-brain/demo.sh $(BUILD)

debug: ## build with -Og -g3 in build/debug
	@$(MAKE) --no-print-directory CONFIG=debug all
clang: ## build with clang in build/clang
	@$(MAKE) --no-print-directory CONFIG=clang all
asan: ## build with address and undefined-behaviour sanitizers in build/asan
	@$(MAKE) --no-print-directory CONFIG=asan all
tsan: ## build with the thread sanitizer in build/tsan
	@$(MAKE) --no-print-directory CONFIG=tsan all

TEST_KINDS := sim platform unit commands conformance integration browser
TEST_SOURCES := $(patsubst $(BUILD)/%,%.c,$(foreach kind,$(TEST_KINDS),$($(kind)_ALL)))
# These files have tests, but not the name or the directory that would make them run.
STRAY_TESTS = $(filter-out $(TEST_SOURCES),$(shell grep -rlE --include='*.c' --include='*.py' \
    'cmocka_run_group_tests|^def test_|^class Test' $(wildcard $(TEST_KINDS:%=tests/%))))

# ThreadSanitizer runs only the tests of multithreaded code.
ifeq ($(CONFIG)$(ONLY),tsan)
THREADS := proxy/api/% proxy/capture/% proxy/clock/% proxy/daemon/% proxy/io/% proxy/lab/% proxy/wire/% \
    proxy/packet/test_ring proxy/packet/test_threads proxy/stream/test_dial chaos/cluster/% chaos/process/% chaos/driver/% \
    chaos/run/% chaos/search/% chaos/cli/% chaos/localhost/% chaos/with/% ctl/lib/test_session
ONE_THREAD := proxy/io/test_filter proxy/wire/test_codec% chaos/run/test_verdicts chaos/driver/external/test_commands \
    chaos/run/test_silent_links chaos/cli/test_oracle_notations
THREADS_TOGETHER := adopt adopt_targets capture connections contract lab run debug_log torture
THREADED_COMMANDS := localhost with
sim_ALL :=
platform_ALL :=
conformance_ALL :=
unit_ALL := $(filter $(THREADS:%=$(BUILD)/tests/unit/%),$(unit_ALL))
unit_ALL := $(filter-out $(ONE_THREAD:%=$(BUILD)/tests/unit/%),$(unit_ALL))
integration_ALL := $(filter $(addprefix %/test_,$(THREADS_TOGETHER)) $(THREADED_COMMANDS:%=tests/integration/%/%),$(integration_ALL))
# The sweeps of servers would double the time, and have the same threads as those in test_sweep.py.
integration_ALL := $(filter-out tests/integration/with/test_sweep_%,$(integration_ALL))
endif

# These run whole examples in real time, with deadlines that are meant for the release build. Shorter
# tests cover the same code under the sanitizer. A sanitizer build is never distributed,
# so test_dist is omitted too, like the other tests of scripts. ONLY=integration runs them all.
ifeq ($(CONFIG)$(ONLY),asan)
RELEASE_ONLY := clusters clusters_postgres clusters_redis compare documents durability equivalence lessons truth dist kernel_build lint runner selection
integration_ALL := $(filter-out $(foreach name,$(RELEASE_ONLY),%/test_$(name) %/test_$(name).py),$(integration_ALL))
endif

# ONLY selects the tests whose source path contains one of its words.
ifdef ONLY
TESTS_THERE := $(foreach kind,$(TEST_KINDS),$($(kind)_ALL))
having = $(strip $(foreach test,$(2),$(if $(findstring $(1),$(test:$(BUILD)/%=%.c)),$(test))))
UNKNOWN := $(strip $(foreach part,$(ONLY),$(if $(call having,$(part),$(TESTS_THERE)),,$(part))))
ifneq ($(UNKNOWN),)
$(foreach directory,$(sort $(dir $(TESTS_THERE))),$(info $(directory:$(BUILD)/%=%) \
    $(patsubst $(directory)%,%,$(filter $(directory)test_%,$(TESTS_THERE)))))
$(error no test has '$(UNKNOWN)' in its path: above is what there is)
endif
$(foreach kind,$(TEST_KINDS),$(eval \
    $(kind)_ALL := $(sort $(foreach part,$(ONLY),$(call having,$(part),$($(kind)_ALL))))))
endif

# SUITE=quick selects the tests of `make test`, and SUITE=slow selects all others.
SLOW_KINDS := conformance integration browser
ifeq ($(SUITE),quick)
$(foreach kind,$(SLOW_KINDS),$(eval $(kind)_ALL :=))
else ifeq ($(SUITE),slow)
$(foreach kind,$(filter-out $(SLOW_KINDS),$(TEST_KINDS)),$(eval $(kind)_ALL :=))
else ifeq ($(origin SUITE),command line)
$(error SUITE is '$(SUITE)': write quick or slow)
endif

# $(call run_tests,LABEL,PROGRAMS,OPTIONS) passes TIMES, JOBS and STRICT on to the runner.
run_tests = $(RUN_ENV) tests/run.sh -l $(1) -d $(BUILD)/durations.txt $(3) $(addprefix -n ,$(TIMES)) \
    $(addprefix -j ,$(JOBS)) $(if $(filter 1,$(STRICT)),-s) $(2)
SLOW_TESTS = $(strip $(foreach kind,$(SLOW_KINDS),$($(kind)_ALL)))
PROGRAM_TESTS = $(strip $(commands_ALL) $(SLOW_TESTS))
TESTS = $(strip $(sim_ALL) $(platform_ALL) $(unit_ALL) $(PROGRAM_TESTS))
ifneq ($(and $(TEST_SINCE),$(filter asan tsan,$(CONFIG)$(ONLY))),)
include tests/affected.mk
endif

.PHONY: build-tests
build-tests: $(if $(PROGRAM_TESTS),$(PROGRAMS) $(EXTRA_OUTPUTS)) $(filter $(BUILD)/%,$(TESTS))
check: build-tests ## run the unit, simulation, integration and browser tests of this CONFIG
	$(if $(STRAY_TESTS),$(error nothing runs the tests in $(STRAY_TESTS): see "Where things are" in .github/CONTRIBUTING.md))
	$(if $(UNAFFECTED),@echo '$(CONFIG): $(words $(UNAFFECTED)) test files are left out. No change since $(TEST_SINCE) affects them.')
	$(if $(TESTS),@$(call run_tests,$(CONFIG),$(TESTS)))
ifeq ($(CONFIG)$(ONLY)$(filter slow,$(SUITE)),asan)
	@$(MAKE) --no-print-directory check-fuzz
build-tests: $(FUZZERS)
endif
check-fuzz: $(FUZZERS)
	@rm -rf $(BUILD)/fuzz/work-* && tests/fuzz/run.sh $(BUILD)/fuzz -seed=1 -reload=0 \
	    -runs=3000 -max_total_time=3

test: ## run the unit and simulation tests, and a real scenario for each command
	@$(MAKE) --no-print-directory $(if $(ONLY),,SUITE=quick) test-all
test-all: ## run those, and the integration, conformance and browser tests
	@tests/python.sh $(if $(SLOW_TESTS),.ci/require node node)
	@.ci/deps build test $(if $(SLOW_TESTS),clients page manual dist image test-all)
	@tests/progress.sh 'the tests' $(MAKE) --no-print-directory -j$(UNIT_JOBS) build-all
	@$(MAKE) --no-print-directory check

ci: deps ## run make test-all, lint, the sanitizers, and a part of every other suite: all stages, or STAGES
	@WERROR=$(WERROR) tests/ci.sh $(STAGES)

.PHONY: build-all
build-all: all build-tests

lint: deps-lint ## check formatting, includes, banned calls and sizes, and run clang-tidy and cppcheck
	@.ci/require node node && tests/lint/run.sh

# Some tests cannot run under valgrind. It hides the vDSO, and uses descriptors that a test of the
# open file limit counts. Creating namespaces needs pidfd_open and /proc/self/exe, which it does not
# support.
VALGRIND_LABS := %/test_lab_entry %/test_backend_lab $(addprefix %/proxy/lab/test_,advice ends nodes ports)
VALGRIND_TESTS = $(filter-out %/test_vdso %/test_listener $(VALGRIND_LABS),$(unit_ALL) $(sim_ALL))
valgrind: $(unit_ALL) $(sim_ALL) ## run the unit and simulation tests under valgrind's memcheck
	@TEST_WRAPPER='valgrind --quiet --error-exitcode=99 --leak-check=full --errors-for-leak-kinds=definite' \
	    SEVER_SIM_SEEDS=10 $(RUN_ENV) tests/run.sh -j $(UNIT_JOBS) -t 900 -l valgrind $(VALGRIND_TESTS)

FUZZ_SECONDS ?= 60
ORACLE_HISTORIES ?= 100000
ORACLE_TESTS = $(strip $(foreach test,$(unit_ALL),$(if $(findstring /test_oracle_,$(test)),$(test))))
oracles: $(ORACLE_TESTS) ## compare each checker with its brute-force oracle on ORACLE_HISTORIES (100000) histories
	@export SEVER_ORACLE_HISTORIES=$(ORACLE_HISTORIES); $(call run_tests,oracles,$^,-j $(UNIT_JOBS) -t 3600)
fuzz: oracles ## run make oracles, then every fuzzer for FUZZ_SECONDS (60) from the corpus in tests/fuzz/corpus
	@$(MAKE) --no-print-directory -j$(UNIT_JOBS) CONFIG=fuzz fuzz-build
	@tests/fuzz/run.sh build/fuzz/fuzz -max_total_time=$(FUZZ_SECONDS)
fuzz-build: $(FUZZERS)

# The kernel behaviour that the data paths rely on can differ between versions.
KERNEL_TESTS ?= $(platform_ALL) $(foreach directory,packet datagram lab,$(unit_BIN_proxy/$(directory)))
kernel: all $(KERNEL_TESTS) ## run KERNEL_TESTS on Debian's stock kernel in an emulator (as root)
	@.ci/deps kernel
	@$(RUN_ENV) tests/platform/kernel.sh build/kernel $(KERNEL_TESTS)

coverage: ## report the line coverage of the unit and integration tests by directory
	@$(MAKE) --no-print-directory -j$(UNIT_JOBS) CONFIG=coverage build-all
	@$(MAKE) --no-print-directory CONFIG=coverage check
	@tests/lint/coverage.sh build/coverage

SOAK_RUNS ?= 100
soak: all ## run three.yaml with SOAK_RUNS (100) different seeds, all of which must pass
	@examples/split-brain/soak.sh $(BUILD) $(SOAK_RUNS)

SOAK_CONNECTIONS ?= 10000 4000
soak-connections: all $(BUILD)/tests/integration/severd/test_connections ## relay SOAK_CONNECTIONS (10000) connections, 4000 at a time, while the rules change
	@SEVER_SOAK_CONNECTIONS='$(SOAK_CONNECTIONS)' $(RUN_ENV) $(BUILD)/tests/integration/severd/test_connections

BENCH_MISSING := rows of peers that are missing say "not installed"
bench: all $(BENCHMARKS) ## measure throughput, latency and delay accuracy, and compare with other proxies
	@.ci/deps bench || echo 'bench: $(BENCH_MISSING)' >&2
	@tests/bench/run.sh $(BUILD)
bench-labs: all $(BENCHMARKS) ## measure labs, and compare with a veth pair and user-mode networks
	@.ci/deps bench || echo 'bench: $(BENCH_MISSING)' >&2
	@BENCH_ONLY=labs tests/bench/run.sh $(BUILD)
