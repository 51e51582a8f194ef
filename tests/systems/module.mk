.PHONY: test-systems
test-systems: clients ## run the examples of the bundled system files on the real servers (as root): all, or CASES
	@.ci/deps systems
	@tests/systems/run.sh $(BUILD) $(CASES)
