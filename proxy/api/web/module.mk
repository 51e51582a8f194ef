# severd embeds this web UI.
$(BUILD)/obj/proxy/api/web_ui.o: $(addprefix $(BUILD)/web/proxy/api/web/main.,css js)
