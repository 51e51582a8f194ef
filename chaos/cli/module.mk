$(eval $(call module,chaos/cli,proxy/base proxy/wire chaos/check chaos/cluster \
    chaos/cluster/process chaos/driver chaos/driver/external chaos/experiment chaos/history \
    chaos/maelstrom/live chaos/report chaos/report/html chaos/run chaos/sim,))
$(eval $(call tests,unit,chaos/cli,chaos/cli,))
$(eval $(call program,sever,chaos/cli))
$(BUILD)/obj/chaos/cli/init_files.o: chaos/experiment/experiment.schema.json
# It has the examples in it.
$(BUILD)/obj/chaos/cli/init_files.o $(BUILD)/obj/chaos/cli/lessons.o: $(filter-out examples/raftkv/% examples/apkv/%,$(wildcard examples/*/*)) \
    $(wildcard examples/apkv/*.yaml)
