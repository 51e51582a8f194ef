.PHONY: compare-release
compare-release: $(if $(NEW),,all) ## run the same jobs with the last release, or RELEASE, and this tree, or NEW: all, or PARTS and CASES
	@.ci/deps build test $(if $(filter-out simulated,$(or $(PARTS),all)),page image test-all)
	@tests/compare/main.py --build '$(BUILD)' $(RELEASE:%=--release '%') $(NEW:%=--new '%') \
	    $(JOBS:%=-j %) $(CASES:%=-k '%') $(PARTS)
