DIST_SUITES ?= bookworm trixie
DIST_SYSTEMS ?= build/systems

$(BUILD)/static/raftkv: MODULE = examples/raftkv/server
$(BUILD)/static/raftkv: $(BUILD)/obj/examples/raftkv/server/main.o $(BUILD)/commit.o \
    $$(call all_archives,examples/raftkv/server)
	$(call say,LINK,$@)$(call link,-static)

.PHONY: test-dist
test-dist: dist ## test the archive as an ordinary user on bare Debian 12 and 13 (as root)
	@.ci/deps bare
	@$(MAKE) --no-print-directory $(BUILD)/static/raftkv
	@tests/dist/run.sh "$$(ls -t $(BUILD)/sever-*.tar.gz | sed 1q)" $(BUILD)/static/raftkv \
	    '$(DIST_SYSTEMS)' $(DIST_SUITES)
