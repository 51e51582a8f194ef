/* Reads strings from jansson's values. Anything that is missing or not a string reads as "". */
#ifndef SEVER_BASE_JSON_TEXT_H
#define SEVER_BASE_JSON_TEXT_H

#define json_text(value) (json_string_value(value) ?: "")
#define json_text_at(object, key) json_text(json_object_get(object, key))

#endif
