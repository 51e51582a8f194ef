.PHONY: compare-release
compare-release: $(if $(NEW),,all) ## run the same jobs with the last release, or RELEASE, and this tree, or NEW: all, or PARTS and CASES
	@.ci/deps build test $(if $(filter-out api simulated,$(or $(PARTS),all)),page image test-all)
	@.ci/deps $(if $(filter integration,$(or $(PARTS),integration)),release-tests)
ifneq ($(filter try,$(or $(PARTS),try)),)
	@.ci/deps clients compare && .ci/compose '$(BUILD)'
	@$(if $(NEW),,$(MAKE) --no-print-directory clients)
endif
	@PATH="$(abspath $(BUILD))/compose/bin:$$PATH" tests/python.sh tests/compare/main.py \
	    --build '$(BUILD)' $(RELEASE:%=--release '%') $(NEW:%=--new '%') \
	    $(JOBS:%=-j %) $(CASES:%=-k '%') $(PARTS)
