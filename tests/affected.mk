# With TEST_SINCE=COMMIT, a sanitizer build omits the slower tests that no change since that commit
# can affect. ThreadSanitizer may omit any test, and AddressSanitizer runs at least all unit tests.
# A C file counts as changed if a header that it includes has changed.
CHANGED := $(shell python3 -B tests/lint/affected.py '$(TEST_SINCE)' Makefile \
    $$(git diff --name-only --no-renames --diff-filter=D '$(TEST_SINCE)' -- ':!*.md' 2>/dev/null) \
    $$(find proxy ctl chaos examples tests -name corpus -prune -o -type f ! -name '*.md' -print))
ifneq ($(.SHELLSTATUS),0)
$(error the changes since '$(TEST_SINCE)' could not be listed)
endif

# These are the sources of the programs that the tests of each directory start. The default is for
# sever, which starts all the others.
SUBJECT_default := proxy/% ctl/% chaos/% examples/%
sources_of = $(addsuffix /%,$(call closure,$(1)))
SUBJECT_severd := proxy/% ctl/%
SUBJECT_conformance := $(SUBJECT_severd)
SUBJECT_severctl := $(SUBJECT_severd)
SUBJECT_raftkv := $(SUBJECT_severd) $(call sources_of,examples/raftkv/server)
SUBJECT_sever-disk := $(call sources_of,chaos/disk/fuse)
# Some tests of the proxy also start sever or raftkv.
START_ALL := $(patsubst %.c,%,$(shell grep -lE "\b(sever[ \"']|raftkv)" tests/integration/sever*/test_*))

# These take the path of a test's source without ".c", such as tests/unit/proxy/io/test_loop.
started = $(if $(filter tests/unit/%,$(1)),,$(if $(filter $(1),$(START_ALL)),$(SUBJECT_default)) \
    $(or $(SUBJECT_$(notdir $(patsubst %/,%,$(dir $(1))))),$(SUBJECT_default)))
linked = $(call sources_of,$(LINKED_$(dir $(1)))) $(addsuffix .c,$(1) $(call included,$(1)))
helpers = $(filter-out $(dir $(1))test_%,$(filter $(dir $(1))%,$(CHANGED))) \
    $(if $(filter %.py,$(1)),tests/lib/%.py tests/integration/lib/%.py %/conftest.py %/pytest.ini)
inputs = Makefile tests/targets.mk tests/integration/module.mk $(1) $(started) $(linked) $(helpers)
affected = $(foreach test,$(1),$(if $(filter $(call inputs,$(test:$(BUILD)/%=%)),$(CHANGED)),$(test)))

UNAFFECTED := $(TESTS)
conformance_ALL := $(call affected,$(conformance_ALL))
integration_ALL := $(call affected,$(integration_ALL))
ifeq ($(CONFIG),tsan)
unit_ALL := $(call affected,$(unit_ALL))
endif
UNAFFECTED := $(filter-out $(TESTS),$(UNAFFECTED))
