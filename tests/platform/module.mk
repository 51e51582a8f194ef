$(eval $(call tests,platform,,proxy/base proxy/io proxy/api,))

.PHONY: check-commands
check-commands: guest-tools ## run one short scenario for each command: all, or CASES (parts of names)
	@.ci/deps build page image test
	@$(MAKE) --no-print-directory -j$(UNIT_JOBS) all $(SIM_PAGE)
	@$(call run_tests,commands,tests/platform/commands.sh,-j $(UNIT_JOBS) $(CASES:%=-k %))
