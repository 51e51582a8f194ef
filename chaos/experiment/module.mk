$(eval $(call module,chaos/experiment,pure proxy/base ctl/words chaos/disk/fault.h proxy/fault/ruleset.h \
    proxy/fault/ruleset_parameter_text.h proxy/fault/ruleset_parameters.h proxy/fault/type.h,jansson libfyaml))
$(eval $(call tests,unit,chaos/experiment,chaos/experiment,))
$(BUILD)/tests/unit/chaos/experiment/test_reference: EXTRA_LINK = -Wl,--wrap=reader_check_map
