$(eval $(call tests,conformance,,proxy/base proxy/wire,))

# The public Node client is installed in the build directory. If that fails, npm's error is saved,
# and the client's test is skipped with that message.
CONFORMANCE_NODE := $(BUILD)/conformance/node
$(CONFORMANCE_NODE)/.tried: $(wildcard tests/conformance/node/*)
	$(call say,NPM,$(@D))tests/npm-install.sh tests/conformance/node $(@D)
$(BUILD)/tests/conformance/test_node_client: | $(CONFORMANCE_NODE)/.tried

.PHONY: conformance
conformance: $(PROGRAMS) $(conformance_ALL) ## test compatibility with Toxiproxy's clients
	@$(call run_tests,conformance,$(conformance_ALL))
