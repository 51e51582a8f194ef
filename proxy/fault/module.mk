$(eval $(call module,proxy/fault,pure proxy/base,))
$(eval $(call tests,unit,proxy/fault,proxy/fault,))
$(eval $(call tests,unit,proxy/fault/ruleset,proxy/fault,))
$(eval $(call tests,unit,proxy/fault/stage,proxy/fault,))
$(BUILD)/tests/unit/proxy/fault/test_plan_memory: \
    EXTRA_LINK = -Wl,--wrap=malloc -Wl,--wrap=calloc -Wl,--wrap=free
