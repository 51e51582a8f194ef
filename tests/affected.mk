# With TEST_SINCE=COMMIT, a sanitizer build omits the slower tests of the modules that have not
# changed since that commit. ThreadSanitizer may omit any test, and AddressSanitizer runs at least
# all unit tests. A C file counts as changed if a header that it includes has changed.
CHANGED := $(shell python3 -B tests/lint/affected.py '$(TEST_SINCE)' \
    $$(find proxy ctl chaos examples tests -name '*.[ch]' -o -name '*.py'))
ifneq ($(.SHELLSTATUS),0)
$(error the changes since '$(TEST_SINCE)' could not be listed)
endif

# These are the sources that the tests of each directory exercise. Other directories get the default.
SUBJECT_default := chaos/%
SUBJECT_check := chaos/check/% chaos/history/% chaos/cli/%
SUBJECT_compose := chaos/compose/% chaos/image/% chaos/cli/%
SUBJECT_conformance := proxy/%
SUBJECT_images := chaos/image/% chaos/cli/%
SUBJECT_maelstrom := chaos/maelstrom/% chaos/process/% chaos/cli/%
SUBJECT_raftkv := examples/raftkv/% examples/common/% proxy/base/% proxy/io/%
SUBJECT_sever-disk := chaos/disk/% proxy/base/%
SUBJECT_severctl := ctl/% proxy/api/% proxy/wire/%
SUBJECT_severd := proxy/%
SUBJECT_with := chaos/with/% chaos/sweep/% chaos/cli/% proxy/lab/%

# These take the path of a test's source without ".c", such as tests/unit/proxy/io/test_loop.
subject = $(if $(filter tests/unit/%,$(1)),$(patsubst tests/unit/%,%,$(dir $(1)))% proxy/base/%, \
    $(or $(SUBJECT_$(notdir $(patsubst %/,%,$(dir $(1))))),$(SUBJECT_default)))
own_sources = $(1) $(addsuffix .c,$(1) $(call included,$(1)))
affected = $(foreach test,$(1),$(foreach source,$(test:$(BUILD)/%=%), \
    $(if $(filter $(call subject,$(source)) $(call own_sources,$(source)),$(CHANGED)),$(test))))

UNAFFECTED := $(TESTS)
conformance_ALL := $(call affected,$(conformance_ALL))
integration_ALL := $(call affected,$(integration_ALL))
ifeq ($(CONFIG),tsan)
unit_ALL := $(call affected,$(unit_ALL))
endif
UNAFFECTED := $(filter-out $(TESTS),$(UNAFFECTED))
