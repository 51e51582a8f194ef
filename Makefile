# This is the only Makefile, and it is not recursive. Each module has a module.mk that lists what it
# may use. The link lines of programs and tests follow from that list, and `make lint` checks every
# include against it.
#
#   CONFIG=release|debug|clang|asan|tsan|coverage|fuzz   V=1 shows commands   make help
#   WERROR=1 makes warnings errors. CPPFLAGS, CFLAGS, LDFLAGS and LDLIBS are added to our flags.

# Many named goals start another make, which would write the same files as this one. Several of them
# therefore run in their order, each with all jobs. This condition extends to the end of the file.
ifneq ($(and $(word 2,$(MAKECMDGOALS)),$(if $(findstring /,$(MAKECMDGOALS)),,named)),)
.NOTPARALLEL:
.PHONY: $(MAKECMDGOALS)
$(sort $(MAKECMDGOALS)):
	@$(MAKE) --no-print-directory $@
else

CONFIG ?= release
V ?= 0
Q := $(if $(filter 1,$(V)),,@)
# tests/progress.sh sets STEP_MARK, to count the steps of a build.
say = $(if $(filter 1,$(V)),,@printf '$(STEP_MARK)  %-7s %s\n' '$(1)' '$(2)';)

.DEFAULT_GOAL := all
.SUFFIXES:
.DELETE_ON_ERROR:
# A module's archives are known only after every module.mk has been read.
.SECONDEXPANSION:

CONFIGS := release debug clang asan tsan coverage fuzz
ifeq ($(filter $(CONFIG),$(CONFIGS)),)
$(error CONFIG is '$(CONFIG)': write one of $(CONFIGS))
endif
BUILD ?= $(if $(filter release,$(CONFIG)),build,build/$(CONFIG))

# The asan build uses clang, so that it also tests clang's warnings and optimizer.
CLANG ?= clang-22
ifneq ($(filter clang asan fuzz,$(CONFIG)),)
CC := $(CLANG)
# lld links the sanitizer runtime four times as fast, which matters for hundreds of test programs.
LINKER := $(if $(wildcard $(shell $(CC) -print-prog-name=ld.lld 2>/dev/null)),-fuse-ld=lld)
endif
ifeq ($(origin CC),default)
CC := gcc
endif
# gold links the tests faster than the default linker. LINKER or LDFLAGS may choose another one.
TEST_LINKER := $(if $(LINKER)$(LDFLAGS),,$(if $(shell command -v ld.gold),-fuse-ld=gold))
PKG_CONFIG ?= pkg-config
STANDARD := -std=c23

# An old compiler is reported before anything is installed or built. These goals compile nothing,
# and neither does `make install` after a build, which root may run with another PATH.
WITHOUT_COMPILER := clean help deps deps-% web-tools manual lint uninstall \
    $(if $(wildcard $(BUILD)/bin/sever),install)
ifneq ($(filter-out $(WITHOUT_COMPILER),$(or $(MAKECMDGOALS),all)),)
ifneq ($(shell .ci/require compiler $(CC) && echo found),found)
$(error Sever cannot be built with CC=$(CC))
endif
endif

# A warning stops `make ci` and the developers' configurations. It never stops a user or a packager,
# whose compiler may be newer than this code.
WERROR ?= $(if $(filter-out release,$(CONFIG))$(filter ci,$(MAKECMDGOALS)),1,0)
WERROR_FLAG := $(if $(filter 1,$(WERROR)),-Werror)
WARNINGS := -Wall -Wextra -Wshadow -Wconversion -Wstrict-prototypes -Wmissing-prototypes -Wvla \
    -Wformat=2 -Wundef -Wcast-qual -Wpointer-arith -Wwrite-strings $(WERROR_FLAG)
# Two warnings are off: snprintf truncates fixed-size fields on purpose (gcc), and enum constants
# are used in floating-point expressions (clang).
WARNINGS += $(if $(findstring clang,$(CC)),-Wno-enum-float-conversion,-Wno-format-truncation)
# Backtraces and profiles need only line numbers. A debugger needs CFLAGS=-g2 or CONFIG=debug.
OPT_release := -O2 -g1
OPT_clang := -O2 -g
OPT_debug := -Og -g3
# The coverage counters let short fuzzer runs reuse this build.
OPT_asan := -O1 -g1 -fno-omit-frame-pointer -fsanitize=address,undefined -fno-sanitize-recover=undefined \
    -fsanitize-coverage=inline-8bit-counters,pc-table
OPT_tsan := -O1 -g1 -fno-omit-frame-pointer -fsanitize=thread
OPT_coverage := -O0 -g --coverage
OPT_fuzz := -O1 -g -fno-omit-frame-pointer -fsanitize=address,undefined,fuzzer-no-link \
    -fno-sanitize-recover=undefined
# CPPFLAGS, CFLAGS, LDFLAGS and LDLIBS belong to the user. Never assign to them: a value on make's
# command line would replace ours.
OWN_CPPFLAGS := -I. -D_GNU_SOURCE
ALL_CPPFLAGS = $(OWN_CPPFLAGS) $(CPPFLAGS)
ALL_CFLAGS = $(STANDARD) $(WARNINGS) $(OPT_$(CONFIG)) $(LEVEL) -pthread -fstack-protector-strong $(CFLAGS)
ALL_LDFLAGS = $(OPT_$(CONFIG)) -pthread $(LINKER) $(CFLAGS) $(LDFLAGS)

# Objects are rebuilt when the compiler or the flags change. `make install` and `make uninstall`
# skip this check, because root may run them with a different environment.
STAMP := $(BUILD)/.flags
FLAGS_NOW := $(strip $(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) $(ALL_LDFLAGS) $(LDLIBS))
FLAGS_BUILT := $(strip $(shell cat $(STAMP) 2>/dev/null))
ifneq ($(FLAGS_BUILT),$(or $(if $(filter install uninstall,$(MAKECMDGOALS)),$(FLAGS_BUILT)),$(FLAGS_NOW)))
$(shell mkdir -p $(BUILD) && printf '%s' '$(subst ','\'',$(FLAGS_NOW))' > $(STAMP).new)
# Objects that compiled with -Werror are also valid without it, so the stamp keeps its time.
ifeq ($(filter-out -Werror,$(FLAGS_BUILT)),$(FLAGS_NOW))
$(shell touch -r $(STAMP) $(STAMP).new)
endif
$(shell mv $(STAMP).new $(STAMP))
endif

# make starts no job while it waits for pkg-config, so each answer is kept in a variable.
pkg_key = PKG_ANSWER_$(subst $() ,_,$(strip $(1)))
pkg_config = $(if $(filter undefined,$(origin $(pkg_key))),$(eval \
    $(pkg_key) := $$(shell $(PKG_CONFIG) $(1) 2>/dev/null)))$($(pkg_key))
pkg_cflags = $(if $(1),$(call pkg_config,--cflags $(1)))
pkg_libs = $(if $(1),$(call pkg_config,--libs $(1)))
archive = $(BUILD)/lib/$(subst /,-,$(1)).a
# The closure of some modules also contains everything that they may use, directly or not.
closure = $(if $(1),$(sort $(1) $(call closure,$(sort $(foreach m,$(1),$(DEPS_$(m)))))))
all_archives = $(foreach m,$(call closure,$(1)),$(call archive,$(m)))
all_pkgs = $(sort $(foreach m,$(call closure,$(1)),$(PKGS_$(m))))

OBJECTS :=
MODULES :=
PURE_MODULES :=
PROGRAMS :=
UNIT_TESTS :=
SIM_TESTS :=
CONFORMANCE_TESTS :=
INTEGRATION_TESTS :=
PLATFORM_TESTS :=
FUZZERS :=

# A module consists of a directory and of its subdirectories that have no module.mk of their own.
directories = $(1)/ $(foreach d,$(wildcard $(1)/*/),$(if $(wildcard $(d)module.mk),,$(d)))
sources = $(filter-out %/main.c,$(wildcard $(addsuffix *.c,$(call directories,$(1)))))
used_modules = $(sort $(filter-out pure %.h,$(1)) $(patsubst %/,%,$(dir $(filter %.h,$(1)))))

# $(call module,DIR,WHAT IT MAY USE,PKG-CONFIG PACKAGES) defines one static archive. A module may use
# whole modules and single headers. The word "pure" forbids the headers of sockets, files and clocks.
define module
MODULES += $(1)
DEPS_$(1) := $(call used_modules,$(2))
PKGS_$(1) := $(3)
PURE_MODULES += $(if $(filter pure,$(2)),$(1))
OBJ_$(1) := $(patsubst %.c,$(BUILD)/obj/%.o,$(call sources,$(1)))
OBJECTS += $$(OBJ_$(1))
$$(OBJ_$(1)) $(BUILD)/obj/$(1)/main.o: PKG_CFLAGS = $$(call pkg_cflags,$$(call all_pkgs,$(1)))
$(call archive,$(1)): $$(OBJ_$(1))
endef

# $(call program,NAME,MODULE): links MODULE/main.c with the module and all it may use.
define program
PROGRAMS += $(BUILD)/bin/$(1)
OBJECTS += $(BUILD)/obj/$(2)/main.o
$(BUILD)/bin/$(1): MODULE = $(2)
$(BUILD)/bin/$(1): $(BUILD)/obj/$(2)/main.o $$$$(call all_archives,$(2))
endef

# A fixture is a header under tests/ with a source file of the same name. It is compiled once, and
# linked into each program that includes the header, directly or not. Fixtures don't share an
# archive, because the linker would silently choose between two that define the same name.
$(foreach assignment,$(shell grep -r --include='*.[ch]' '^.include "tests/' tests | \
    sed 's/\.[ch]:.include "/+=/; s/\.h".*//'),$(eval INCLUDES_$(assignment)))
included = $(foreach name,$(filter-out $(1),$(INCLUDES_$(1))),$(name) $(call included,$(name)))
fixture_objects = $(patsubst %.c,$(BUILD)/obj/%.o,$(wildcard $(addsuffix .c,$(sort $(1)))))
fixtures = $(call fixture_objects,$(call included,$(1)))
FIXTURES := $(call fixture_objects,$(basename $(shell find tests -name '*.h')))
OBJECTS += $(FIXTURES)
$(FIXTURES): PKG_CFLAGS = $(call pkg_cflags,cmocka $(call all_pkgs,$(MODULE)) $(EXTRA_PKGS))
# A name such as `error` must not replace the C library's symbol for shared libraries.
$(FIXTURES): private ALL_CFLAGS += -fvisibility=hidden

# $(call tests,KIND,SUBDIRECTORY,MODULES,EXTRA PACKAGES) builds one cmocka program from each
# test_*.c in tests/KIND/SUBDIRECTORY. It links only these modules and their dependencies.
# SUBDIRECTORY may be empty.
define tests
$(1)_SRC_$(2) := $(wildcard tests/$(1)$(addprefix /,$(2))/test_*.c)
$(1)_BIN_$(2) := $$(patsubst tests/%.c,$(BUILD)/tests/%,$$($(1)_SRC_$(2)))
LINKED_tests/$(1)$(addprefix /,$(2))/ := $(3) proxy/base
$(1)_ALL += $$($(1)_BIN_$(2))
OBJECTS += $$(patsubst %.c,$(BUILD)/obj/%.o,$$($(1)_SRC_$(2)))
$$(patsubst %.c,$(BUILD)/obj/%.o,$$($(1)_SRC_$(2))): \
    PKG_CFLAGS = $$(call pkg_cflags,cmocka $$(call all_pkgs,$(3)) $(4))
$$($(1)_BIN_$(2)): MODULE = $(3) proxy/base
$$($(1)_BIN_$(2)): EXTRA_PKGS = cmocka $(4)
$$($(1)_BIN_$(2)): $(BUILD)/tests/%: $(BUILD)/obj/tests/%.o $$$$(call fixtures,tests/$$$$*) \
    $$$$(call all_archives,$(3) proxy/base)
endef

# $(call fuzzer,NAME,MODULES,EXTRA PACKAGES) links tests/fuzz/fuzz_NAME.c with libFuzzer. Its corpus
# is in tests/fuzz/corpus/NAME.
define fuzzer
FUZZERS += $(BUILD)/fuzz/$(1)
OBJECTS += $(BUILD)/obj/tests/fuzz/fuzz_$(1).o
$(BUILD)/obj/tests/fuzz/fuzz_$(1).o: PKG_CFLAGS = $$(call pkg_cflags,$$(call all_pkgs,$(2)) $(3))
$(BUILD)/fuzz/$(1): MODULE = $(2)
$(BUILD)/fuzz/$(1): EXTRA_PKGS = $(3)
$(BUILD)/fuzz/$(1): $(BUILD)/obj/tests/fuzz/fuzz_$(1).o $(call fixtures,tests/fuzz/fuzz_$(1)) \
    $$$$(call all_archives,$(2))
endef

include $(sort $(shell find proxy ctl chaos examples tests -name module.mk))
include tests/targets.mk

.PHONY: all
all: $(PROGRAMS) $(EXTRA_OUTPUTS)

# Test code runs only once, so optimizing it would take more time than it saves.
$(foreach kind,unit conformance integration,$(BUILD)/obj/tests/$(kind)/%.o): private UNOPTIMIZED = -O0
# A sanitizer build spends most of its time optimizing, so it optimizes only the CPU-bound modules.
ifneq ($(filter asan tsan,$(CONFIG)),)
CPU_BOUND := proxy/base proxy/fault $(if $(filter asan,$(CONFIG)),$(PURE_MODULES))
$(foreach module,$(filter-out $(CPU_BOUND),$(MODULES)),$(OBJ_$(module))): UNOPTIMIZED = -O0
endif

# Unless OPT_release is overridden, the release build optimizes fully only the code that works
# on each packet, disk block, request or simulated event. The rest compiles in two thirds of the time.
ifeq ($(CONFIG) $(origin OPT_release),release file)
DATA_PATH := $(addprefix proxy/,base capture datagram fault fault/stage io match packet stream) \
    $(addprefix chaos/,check check/data check/kv check/register check/txn disk disk/fuse history sim workload) \
    $(addprefix examples/,apkv/core common common/net common/store raftkv/core raftkv/node) \
    proxy/daemon/worker.c proxy/daemon/lab_thread.c tests/bench%
$(BUILD)/obj/%.o: private LEVEL = $(if $(filter $(DATA_PATH),$(<D) $<),,-Og)
PRECOMPILE ?= $(if $(findstring gcc,$(CC)),1,0)
endif
# Parsing the common system headers only once saves a tenth of the time. This hides a missing #include,
# which clang-tidy and the other builds report. PRECOMPILE=0 turns it off, as ccache needs.
PRECOMPILE ?= $(if $(filter asan,$(CONFIG)),1,0)
ifeq ($(PRECOMPILE),1)
COMMON_HEADERS := assert ctype errno fcntl inttypes jansson limits signal stdbool stdio stdlib string \
    sys/socket sys/stat unistd
FULL_LEVEL := $(if $(filter asan,$(CONFIG)),-O1,-O2)
PRECOMPILED := $(foreach level,-O0 -Og $(FULL_LEVEL),$(BUILD)/precompiled/common$(level).h.gch)
USE_PRECOMPILED = -include $(BUILD)/precompiled/common$(or $(UNOPTIMIZED),$(LEVEL),$(FULL_LEVEL)).h
.SECONDARY: $(PRECOMPILED)
$(PRECOMPILED): LEVEL = $*
$(PRECOMPILED): $(BUILD)/precompiled/common%.h.gch: $(STAMP)
	$(call say,CC,$(@:.gch=))mkdir -p $(@D) && printf '#include <%s.h>\n' $(COMMON_HEADERS) >$(@:.gch=) && \
	    $(CC) $(ALL_CPPFLAGS) $(call pkg_cflags,jansson) $(ALL_CFLAGS) $(filter -O0,$*) -MD -MP -c $(@:.gch=) -o $@
-include $(PRECOMPILED:.gch=.d)
endif

# An #embed names its file from the top of the tree, or of the build directory. The compiler records
# the dependency, but a module.mk must name a generated file, so that it exists in time.
$(BUILD)/obj/%.o: %.c $(STAMP) | $(PRECOMPILED)
	$(call say,CC,$<)[ -d $(@D) ] || mkdir -p $(@D); $(CC) $(ALL_CPPFLAGS) $(PKG_CFLAGS) $(ALL_CFLAGS) \
	    $(UNOPTIMIZED) $(USE_PRECOMPILED) --embed-dir=. --embed-dir=$(BUILD) -MMD -MP -c $< -o $@

$(BUILD)/lib/%.a:
	$(call say,AR,$@)mkdir -p $(@D) && rm -f $@ && $(AR) rcsD $@ $(filter %.o,$^)

# A program with AddressSanitizer starts faster if the loader need not relocate its many tables.
FIXED_ADDRESS := $(if $(filter asan,$(CONFIG)),-no-pie)
# Sever uses only libarchive's reader of tar headers. The shared library would also load libxml2,
# ICU and libstdc++ into every sever process, and Debian's needs a newer glibc than `make dist`
# allows. LIBARCHIVE=-larchive links it anyway.
ifndef LIBARCHIVE
LIBARCHIVE := $(or $(wildcard $(shell $(CC) -print-file-name=libarchive.a 2>/dev/null)),-larchive)
endif
libraries = $(patsubst -larchive,$(LIBARCHIVE),$(call pkg_libs,$(call all_pkgs,$(MODULE)) $(EXTRA_PKGS)))
link = mkdir -p $(@D) && $(CC) $(ALL_LDFLAGS) $(FIXED_ADDRESS) $(EXTRA_LINK) $(1) $(filter %.o,$^) -Wl,--start-group \
    $(filter %.a,$^) -Wl,--end-group $(libraries) -lm $(LDLIBS) -o $@

# --version names this commit. In a source archive, Git has written it into .ci/commit.
COMMIT := $(shell { [ -e .git ] && git rev-parse HEAD || cat .ci/commit; } 2>/dev/null | grep -o '^[0-9a-f]\{12\}')
# Git may refuse to read another user's checkout, so a failure keeps the commit of the last build.
$(shell [ -e $(BUILD)/.commit ] && grep -qF '$(COMMIT)' $(BUILD)/.commit || echo '$(or $(COMMIT),unknown)' >$(BUILD)/.commit)
$(BUILD)/commit.o: proxy/base/version.c proxy/base/version.h $(BUILD)/.commit $(STAMP)
	$(call say,CC,$<)$(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) -DSEVER_COMMIT="\"$$(cat $(BUILD)/.commit)\"" -c $< -o $@

$(PROGRAMS): $(BUILD)/commit.o
	$(call say,LINK,$@)$(call link)
$(unit_ALL) $(sim_ALL) $(conformance_ALL) $(filter-out %.py,$(integration_ALL)) $(platform_ALL):
	$(call say,LINK,$@)$(call link,$(TEST_LINKER))
$(FUZZERS):
	$(call say,LINK,$@)$(call link,-fsanitize=fuzzer)

.PHONY: clean
clean: ## remove everything that was built
	rm -rf build

-include $(OBJECTS:.o=.d)

endif
