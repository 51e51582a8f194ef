# This builds the simulator as WebAssembly, and the page around it. Plain `make` needs neither.
$(eval $(call module,chaos/web/wasm,pure proxy/base chaos/experiment chaos/sim examples/raftkv/core/raft.h,))
WASM_CC ?= $(CLANG)
WASM := $(BUILD)/wasm
SIM_PAGE := $(BUILD)/share/sever/page.html

# chaos/sim and all that it may use, except what reads files or needs a kernel.
WASM_DIRECTORIES := $(addprefix chaos/,sim audit workload nemesis check check/register disk experiment) proxy/fault \
    proxy/fault/ruleset proxy/fault/stage ctl/words \
    chaos/experiment/step chaos/nemesis/step chaos/nemesis/random \
    examples/common examples/common/store examples/apkv/core examples/raftkv/core examples/raftkv/node
WASM_DIRECTORIES += $(addprefix chaos/,check/coverage check/data check/kv check/liveness check/txn experiment/expect)
WASM_SOURCES := $(filter-out $(patsubst %,chaos/experiment/%.c,document system_bundle system_file write) %/store/posix.c, \
    $(wildcard $(WASM_DIRECTORIES:=/*.c))) \
    $(patsubst %,proxy/base/%.c,address reply_limit clock_words crc32c date error log log_pattern memory option plain random text units version) \
    $(patsubst %,chaos/history/%.c,history kv operation reads txn) \
    $(patsubst %,chaos/verdict/%.c,input judge probes signature suspect) \
    chaos/web/wasm/exports.c chaos/web/wasm/sort.c
WASM_OBJECTS := $(WASM_SOURCES:%.c=$(WASM)/%.o)
# clang prefers the name wasm32-wasip1, but Debian 12 installs the C library under the old one.
WASM_FLAGS := --target=wasm32-wasi -Wno-deprecated -flto
OBJECTS += $(WASM_OBJECTS) $(BUILD)/obj/chaos/web/wasm/examples.o

$(WASM)/%.o: %.c $(STAMP)
	$(call say,WASM,$<)mkdir -p $(@D) && $(WASM_CC) $(WASM_FLAGS) -O2 $(STANDARD) -Wall $(WERROR_FLAG) \
	    $(OWN_CPPFLAGS) -include chaos/web/wasm/sort.h -MMD -MP -c $< -o $@

# The stack comes first in memory, so an overflow traps instead of corrupting data.
$(WASM)/sim.wasm: $(WASM_OBJECTS)
	$(call say,LINK,$@)$(WASM_CC) $(WASM_FLAGS) -mexec-model=reactor $^ -o $@ \
	    -Wl,--strip-all,--stack-first,-z,stack-size=1048576,--max-memory=2147483648

$(WASM)/list-examples: MODULE = chaos/sim
$(WASM)/list-examples: $(BUILD)/obj/chaos/web/wasm/examples.o $$(call all_archives,chaos/sim)
	$(call say,LINK,$@)$(call link)
$(WASM)/examples.json: $(WASM)/list-examples $(sort $(filter-out examples/ci/% examples/compose/% \
    examples/kubernetes/% examples/service/% %/chaos.yaml %/settings.yaml %/compose.yaml,$(wildcard examples/*/*.yaml)))
	$(call say,LIST,$@)$^ >$@

$(WASM)/lessons.json: $(WASM)/list-examples chaos/lessons $(LESSONS)
	$(call say,LIST,$@)$< $(LESSONS) >$@
LESSON_BUNDLES := $(BUILD)/web/chaos/web/simulator/main.js $(addprefix $(BUILD)/tests/browser/,test_links test_scene)
$(LESSON_BUNDLES): BUNDLE_FLAGS = --alias:lesson-files=$(abspath $(WASM)/lessons.json)
$(LESSON_BUNDLES): $(WASM)/lessons.json

$(SIM_PAGE): chaos/web/wasm/page.sh chaos/web/simulator/index.html \
    $(addprefix $(BUILD)/web/chaos/web/simulator/main.,css js) $(WASM)/sim.wasm $(WASM)/examples.json
	$(call say,PAGE,$@)mkdir -p $(@D) && $^ >$@

$(addprefix $(BUILD)/tests/browser/,test_wasm test_links): | $(WASM)/sim.wasm $(WASM)/examples.json
$(addprefix $(BUILD)/tests/browser/,test_scene test_page_command): | $(SIM_PAGE)

$(BUILD)/bench/wasm.js: tests/bench/wasm.ts $(WEB_SOURCES) | $(WASM)/sim.wasm $(WASM)/examples.json
	$(call say,BUNDLE,$<)$(call bundle,--platform=node)
# The page is measured too, if it has been built.
ifneq ($(wildcard $(SIM_PAGE)),)
bench: $(BUILD)/bench/wasm.js
endif
