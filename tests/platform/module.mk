$(eval $(call tests,platform,,proxy/base proxy/io proxy/api,))

.PHONY: check-commands
check-commands: guest-tools ## run one short scenario for each command: all, or CASES
	@.ci/deps build page image test
	@$(MAKE) --no-print-directory -j$(UNIT_JOBS) all $(SIM_PAGE)
	@PATH="$(abspath $(BUILD))/bin:$(abspath $(BUILD))/compose/bin:$$PATH:/usr/sbin:/sbin" \
	    tests/platform/commands.sh $(CASES)
