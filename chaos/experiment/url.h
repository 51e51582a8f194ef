/* Substitutes values into URLs (RFC 3986), so that a value stays in the component where it is. */
#ifndef SEVER_CHAOS_EXPERIMENT_URL_H
#define SEVER_CHAOS_EXPERIMENT_URL_H

#include "chaos/experiment/template.h"
#include "proxy/base/text.h"

/* Appends `value` to the beginning of a URL, percent-encoded for the component that it continues.
 * `rest` is the part of the template after the value. A value at the very beginning is itself a
 * URL. Escapes such as %2F and placeholders such as {address} are kept, and so is the punctuation
 * of a value that is the whole query. Returns -EINVAL if the value cannot stand there. */
[[nodiscard]]
int url_append_value(struct text *url, const char *value, const char *rest, struct error *error);

/* Like experiment_expand, for a template that is a URL. */
[[nodiscard]]
int experiment_expand_url(const char *template, const struct experiment_pair *variables,
                          size_t count, char **out, struct error *error);

#endif
