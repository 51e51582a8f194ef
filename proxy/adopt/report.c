/* Passes reports from the nodes' threads to the control thread, and from there to users. */
#include <stdlib.h>
#include <sys/eventfd.h>

#include "proxy/adopt/internal.h"
#include "proxy/base/log.h"
#include "proxy/base/plain.h"

void adoption_wake(struct adoption *adoption)
{
    eventfd_write(adoption->wake, 1);
}

void adoption_report(struct adoption *adoption, const char *format, ...)
{
    struct text text = {0};
    va_list arguments;
    va_start(arguments, format);
    text_append_va(&text, format, arguments);
    va_end(arguments);
    char *plain = plain_copy(text_get(&text), PLAIN_LINE);
    log_info("%s", plain);
    if (!adoption->news)
        adoption->news = json_array();
    json_array_append_new(adoption->news, json_string(plain));
    free(plain);
    text_free(&text);
    adoption_wake(adoption);
}

void adoption_fail_open(struct adoption *adoption, const char *node, const char *why)
{
    adoption->fail_opens++;
    adoption_report(adoption, "packets of %s may have bypassed severd: %s", node, why);
}

json_t *adoption_take_news(struct adoption *adoption)
{
    pthread_mutex_lock(&adoption->lock);
    json_t *news = adoption->news;
    adoption->news = NULL;
    pthread_mutex_unlock(&adoption->lock);
    return news;
}
