$(eval $(call module,chaos/run,proxy/base proxy/wire chaos/process chaos/client chaos/experiment chaos/history chaos/check chaos/check/txn chaos/lab chaos/workload chaos/maelstrom chaos/maelstrom/live chaos/nemesis chaos/page chaos/report chaos/sim,))
$(eval $(call tests,unit,chaos/run,chaos/run,))
$(eval $(call program,sever,chaos/run))
$(BUILD)/obj/chaos/run/init_files.o: chaos/experiment/experiment.schema.json
# It has the examples in it.
$(BUILD)/obj/chaos/run/init_files.o $(BUILD)/obj/chaos/run/lessons.o: $(filter-out examples/raftkv/% examples/apkv/%,$(wildcard examples/*/*)) \
    $(wildcard examples/apkv/*.yaml)
