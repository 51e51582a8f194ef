# This is the syntax of severctl's command line, which the steps of a timeline accept too.
$(eval $(call module,ctl/words,pure proxy/base proxy/fault/ruleset.h \
    proxy/fault/ruleset_parameter_text.h proxy/fault/ruleset_text.h proxy/fault/type.h,))
$(eval $(call tests,unit,ctl/words,ctl/words,))
