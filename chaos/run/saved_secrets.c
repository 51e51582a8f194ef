#include "chaos/run/saved_secrets.h"

#include <unistd.h>

#include "chaos/cluster/environment.h"
#include "chaos/driver/driver.h"
#include "chaos/experiment/placeholders.h"
#include "chaos/terminal/terminal.h"

void saved_secrets_check(struct text *file, bool may_replace, struct draft_secrets *found)
{
    char **variables = NULL;
    /* Sever has removed this variable from its environment. */
    environment_add_value(&variables, "SEVER_PASSWORD", driver_exported_password() ?: "");
    environment_add_all(environ, &variables);
    draft_secrets_check(file, variables, may_replace, found);
    placeholders_free_words(variables);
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
