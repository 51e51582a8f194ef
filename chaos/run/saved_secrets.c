#include "chaos/run/saved_secrets.h"

#include <ctype.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/credentials.h"
#include "chaos/cluster/environment.h"
#include "chaos/cluster/secrets.h"
#include "chaos/driver/driver.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/terminal/terminal.h"
#include "proxy/base/secret.h"

/* The prefix keeps a server from mistaking the variable for one of its own. */
static void append_name(const char *label, struct text *out)
{
    const char *stem = label + strspn(label, "-");
    if (strchr(label, ' '))
        stem = strstr(label, "token") ? "token" : "password";
    text_append(out, "CHAOS_");
    for (; *stem; stem++)
        text_append(out, "%c", isalnum((unsigned char)*stem) ? toupper((unsigned char)*stem) : '_');
    size_t length = out->length;
    for (unsigned number = 2; cluster_find_secret(out->data); number++) {
        out->length = length;
        text_append(out, "_%u", number);
    }
}

static const char *define_variable(const char *label, const char *value)
{
    struct text name = {0};
    if (secret_find_name(value) || credentials_belong_to_project(value))
        return secret_find_name(value);
    append_name(label, &name);
    secret_define(name.data, value);
    fflush(stdout);
    terminal_print_wrapped("",
                           "Sever's files have the variable %s instead of the secret in your "
                           "command (%s). Set it to that secret before you run them yourself.",
                           name.data, label);
    text_free(&name);
    return secret_find_name(value);
}

void saved_secrets_check(struct text *file, bool may_replace, struct draft_secrets *found)
{
    struct draft_secrets unused = {0};
    char **exported = NULL;
    /* Sever has removed this variable from its environment. */
    environment_add_value(&exported, "SEVER_PASSWORD", driver_exported_password() ?: "");
    environment_add_all(environ, &exported);
    draft_secrets_check(file,
                        &(struct draft_variables){exported, may_replace ? define_variable : NULL},
                        found ?: &unused);
    placeholders_free_words(exported);
    draft_secrets_free(&unused);
}

void saved_secrets_print(const struct draft_secrets *found, const char *what)
{
    struct text list = {0};
    fflush(stdout);
    for (size_t i = 0; i < found->replaced.count; i++)
        terminal_print_wrapped("",
                               "Sever saved a reference to the variable %s instead of its secret "
                               "value. Set that variable wherever you run %s.",
                               found->replaced.items[i], what);
    for (size_t i = 0; i < found->remaining.count; i++)
        text_append(&list, "%s%s", i ? ", " : "", found->remaining.items[i]);
    if (list.length)
        terminal_print_wrapped("warning: ",
                               "%s may contain secrets: %s. Replace each secret by {env.NAME}, "
                               "add 'secrets: [NAME]' to the cluster, and export that variable.",
                               what, list.data);
    text_free(&list);
}

void saved_secrets_check_and_print(struct text *file, bool may_replace, const char *what)
{
    struct draft_secrets found = {0};
    saved_secrets_check(file, may_replace, &found);
    saved_secrets_print(&found, what);
    draft_secrets_free(&found);
}

void saved_secrets_check_replay(struct text *file)
{
    if (credentials_were_passed())
        saved_secrets_check(file, true, NULL);
}
