# Each test_*.ts is a Node.js program. Sanitizers cannot check code that runs in a browser.
browser_ALL := $(patsubst %.ts,$(BUILD)/%,$(wildcard tests/browser/test_*.ts))
ifneq ($(filter asan tsan,$(CONFIG)$(ONLY)),)
browser_ALL :=
endif

$(BUILD)/tests/browser/%: tests/browser/%.ts $(wildcard tests/browser/*.ts) $(WEB_SOURCES) | build/node/.tried
	$(call say,BUNDLE,$<)$(call bundle,--platform=node --banner:js='#!/usr/bin/env node') && chmod +x $@

build/node/.tried: $(wildcard tests/browser/tools/*)
	$(call say,NPM,$(@D))tests/npm-install.sh tests/browser/tools $(@D)

.PHONY: pictures
pictures: page $(BUILD)/tests/browser/pictures ## regenerate the screenshots in chaos/doc
	@$(RUN_ENV) $(BUILD)/tests/browser/pictures
