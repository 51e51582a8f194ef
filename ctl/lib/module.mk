# This is the part of severctl that sever uses too.
$(eval $(call module,ctl/lib,ctl/words proxy/base proxy/clock proxy/fault/ruleset.h \
    proxy/fault/ruleset_parameter_text.h proxy/fault/ruleset_text.h proxy/fault/table_text.h \
    proxy/fault/type.h proxy/wire,))
$(eval $(call tests,unit,ctl/lib,ctl/lib,))
