$(eval $(call module,chaos/report/html,pure proxy/base chaos/history,jansson))
$(eval $(call tests,unit,chaos/report/html,chaos/report/html,))

# For every browser page: $(BUILD)/web/PATH.js is PATH.ts with all that it imports, $(BUILD)/web/PATH.css the
# same of PATH.css. Imports are named from the root, as includes are. A bundle takes milliseconds, so
# each depends on all sources.
WEB_TOOLS := build/web-tools/node_modules
ESBUILD ?= $(or $(wildcard $(WEB_TOOLS)/.bin/esbuild),esbuild)
WEB_SOURCES := $(shell find chaos proxy -name '*.ts' -o -name '*.css')
bundle = command -v $(ESBUILD) >/dev/null || \
    { echo '$(ESBUILD) is missing: install the package esbuild, or run "make web-tools"' >&2; exit 1; }; \
    NODE_PATH=. $(ESBUILD) $< --bundle --target=es2020 --log-level=warning $(1) $(BUNDLE_FLAGS) --outfile=$@
$(BUILD)/web/%.js: %.ts $(WEB_SOURCES)
	$(call say,BUNDLE,$<)$(call bundle,--minify)
$(BUILD)/web/%.css: %.css $(WEB_SOURCES)
	$(call say,BUNDLE,$<)$(call bundle,--minify)

# The plotting library, with the notice of its licence: dist/dygraph.min.js of npm's dygraphs 2.2.
DYGRAPHS ?= $(or $(wildcard $(WEB_TOOLS)/dygraphs/dist/dygraph.min.js),/usr/share/javascript/dygraphs/dygraph.min.js)
$(BUILD)/web/chaos/web/report/main.js: BUNDLE_FLAGS = --alias:dygraphs=$(abspath $(DYGRAPHS))
$(BUILD)/web/chaos/web/report/main.js: $(DYGRAPHS)
$(DYGRAPHS):
	@test -f $@ || { echo '$@ is missing: install the package libjs-dygraphs, or run "make web-tools"' >&2; exit 1; }

$(BUILD)/obj/chaos/report/html/html.o: $(addprefix $(BUILD)/web/chaos/web/report/main.,css js)
