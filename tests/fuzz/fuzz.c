#include "tests/fuzz/fuzz.h"

void require(int condition)
{
    if (!condition)
        abort();
}

int same_bytes(const void *a, const void *b, size_t size)
{
    return memcmp(a, b, size) == 0;
}

void require_reason(int code, const struct error *error)
{
    require(code < 0 && error->code == code && error->message[0] != '\0');
    require(memchr(error->message, '\0', sizeof(error->message)) != NULL);
}

struct error fuzz_error;

bool fuzz_is_read(int code)
{
    if (code < 0)
        require_reason(code, &fuzz_error);
    fuzz_error = (struct error){0};
    return code == 0;
}

char *fuzz_copy_text(const uint8_t *bytes, size_t size)
{
    char *text = malloc(size + 1);
    require(text != NULL);
    if (size)
        memcpy(text, bytes, size);
    text[size] = '\0';
    return text;
}

char *fuzz_take_line(const uint8_t **bytes, size_t *size)
{
    const uint8_t *newline = *size ? memchr(*bytes, '\n', *size) : NULL;
    size_t length = newline ? (size_t)(newline - *bytes) : *size;
    char *line = fuzz_copy_text(*bytes, length);
    size_t used = newline ? length + 1 : length;
    *bytes += used;
    *size -= used;
    return line;
}
