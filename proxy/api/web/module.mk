# severd embeds this web UI.
$(BUILD)/obj/proxy/api/web_ui.o: PKG_CFLAGS += -DWEB_DIR='"$(BUILD)/web"'
$(BUILD)/obj/proxy/api/web_ui.o: proxy/api/web/index.html $(addprefix $(BUILD)/web/proxy/api/web/main.,css js)
