.PHONY: test-virtual check-virtual
test-virtual: virtual ## build the kernel for --virtual, and test real guests: all tests, or CASES (parts of names)
	@.ci/deps guests
	@$(MAKE) --no-print-directory -j$(UNIT_JOBS) check-virtual
check-virtual: all
	@$(RUN_ENV) python3 -B -m unittest discover -v -s tests/virtual $(CASES:%=-k %)
