#include "proxy/daemon/token.h"

int token_choose(const char *file, bool needed, char token[WIRE_TOKEN_MAX], bool *made,
                 struct error *error)
{
    token[0] = '\0';
    int code = file ? wire_token_read(file, token, error) : wire_token_find_any(token, error);
    *made = code == 0 && !token[0] && needed;
    return *made ? wire_token_make(token, error) : code;
}
