$(eval $(call module,chaos/init,proxy/base chaos/compose chaos/draft chaos/experiment \
    chaos/localhost/procfile.h chaos/run chaos/survey chaos/terminal,))
