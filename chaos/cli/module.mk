$(eval $(call module,chaos/cli,proxy/base chaos/terminal chaos/verdict proxy/wire chaos/check chaos/localhost/procfile.h chaos/cluster chaos/compose \
    chaos/process chaos/image chaos/driver chaos/driver/external chaos/experiment chaos/history \
    chaos/maelstrom/live chaos/nemesis chaos/report chaos/report/html chaos/run chaos/sim \
    chaos/debug chaos/search chaos/sweep chaos/try chaos/virtual chaos/with proxy/fault/type.h \
    chaos/draft/background.h chaos/try/checks/options.h chaos/init chaos/survey \
    chaos/wrap chaos/disk/control.h ctl/lib/doctor_table.h ctl/lib/table.h,))
$(eval $(call tests,unit,chaos/cli,chaos/cli,))
$(eval $(call program,sever,chaos/cli))

# lessons.h describes the archive. It depends on the directory, so that a removed lesson is noticed.
LESSONS := $(sort $(wildcard chaos/lessons/*))
LESSON_FILES := $(sort $(wildcard $(addprefix examples/,$(shell grep -Eho '[a-z0-9_-]+/[A-Za-z0-9_./-]+' $(LESSONS)))))
$(BUILD)/lessons.archive: chaos/lessons $(LESSONS) $(LESSON_FILES)
	$(call say,ARCHIVE,$@)for file in $^; do \
	    [ -d $$file ] || { printf '%s\0' $$file && cat $$file && printf '\0'; } || exit; done >$@
$(BUILD)/obj/chaos/cli/lessons.o: $(BUILD)/lessons.archive

$(BUILD)/topics.archive: chaos/cli/topics.awk chaos/doc/STEPS.md chaos/doc/EXPECTATIONS.md
	$(call say,ARCHIVE,$@)text=$$(LC_ALL=C awk -f $< kind=step $(word 2,$^) kind=expectation $(word 3,$^)) && \
	    printf '%s\f' "$$text" | tr '\f' '\000' >$@
$(BUILD)/obj/chaos/cli/topics.o: $(BUILD)/topics.archive

MANUAL_TEXTS := $(sort $(wildcard chaos/doc/*.md ctl/doc/*.md proxy/doc/*.md))
$(BUILD)/manual.archive: chaos/cli/topics.awk chaos/web/manual/keywords.txt $(MANUAL_TEXTS)
	$(call say,ARCHIVE,$@)text=$$(LC_ALL=C awk -f $< kind=keywords $(word 2,$^) kind=section $(MANUAL_TEXTS)) && \
	    printf '%s\f' "$$text" | tr '\f' '\000' >$@
$(BUILD)/obj/chaos/cli/manual_topics.o: $(BUILD)/manual.archive
