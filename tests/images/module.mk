$(BUILD)/images/layout/index.json: tests/lib/oci.py tests/images/stand_ins.py $(wildcard tests/images/programs/*)
	@.ci/deps images
	@rm -rf $(@D) && python3 -B tests/images/stand_ins.py $(@D)

.PHONY: test-images check-images bench-images
test-images: virtual ## compare container images under Sever and under Docker (as root): all tests, or CASES
	@$(MAKE) --no-print-directory -j$(UNIT_JOBS) check-images
check-images: all $(BUILD)/images/layout/index.json
	@.ci/deps image && tests/python.sh
	@tests/images/run.sh $(BUILD) env PYTHONPATH='$(CURDIR)/tests/lib' TEST_PART=$(TEST_PART) \
	    TEST_DEADLINE=$(TEST_DEADLINE) $(CURDIR)/build/python/bin/pytest -v --durations=0 --durations-min=10 \
	    -p rotation -p no:cacheprovider --tb=short $(if $(CASES),-k '$(CASES)') tests/images
bench-images: all virtual ## measure what images add to the start of a stack and to the cost of a seed
	@PATH="$(abspath $(BUILD))/bin:$$PATH" tests/python.sh python3 -B tests/images/measure.py
