$(eval $(call module,chaos/init,proxy/base chaos/compose chaos/draft chaos/experiment \
    chaos/localhost/procfile.h chaos/run chaos/survey chaos/terminal,))
$(BUILD)/obj/chaos/init/files.o: chaos/experiment/experiment.schema.json
# `sever init` embeds examples.
$(BUILD)/obj/chaos/init/files.o: $(filter-out $(addprefix examples/,raftkv/% apkv/% common/%),$(wildcard examples/*/*))
