/* Dates span only 150 years, so the conversions simply count the months since 1970. */
#include "proxy/base/date.h"

#include <errno.h>
#include <stdbool.h>

enum { FIRST_YEAR = 1970, LAST_YEAR = 2119, DAY_S = 86400 };

/* Months are numbered from January 1970, which is 0. */
static int64_t seconds_in_month(int month)
{
    static const int64_t days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    int year = FIRST_YEAR + month / 12;
    bool is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    return (days[month % 12] + (month % 12 == 1 && is_leap)) * DAY_S;
}

static int64_t start_of_month(int month)
{
    int64_t seconds = 0;
    for (int i = 0; i < month; i++)
        seconds += seconds_in_month(i);
    return seconds;
}

/* Returns whether the whole text has the given shape, in which '9' stands for any digit. */
static bool has_shape(const char *text, const char *shape)
{
    for (; *shape; text++, shape++)
        if (*shape == '9' ? *text < '0' || *text > '9' : *text != *shape)
            return false;
    return *text == '\0';
}

static int two_digits(const char *text)
{
    return (text[0] - '0') * 10 + text[1] - '0';
}

/* Reads "HH:MM" as seconds. Returns -1 if a field is out of range. */
static int hours_and_minutes(const char *text)
{
    int hours = two_digits(text), minutes = two_digits(text + 3);
    return hours < 24 && minutes < 60 ? hours * 3600 + minutes * 60 : -1;
}

[[nodiscard]]
static int refuse(const char *text, struct error *error)
{
    return error_set(error, -EINVAL,
                     "'%.64s' is not a date: write one such as 2038-01-19T03:14:00Z, "
                     "2038-01-19T05:14:00+02:00 or 2038-01-19",
                     text);
}

int date_parse(const char *text, int64_t *seconds, struct error *error)
{
    bool east = has_shape(text, "9999-99-99T99:99:99+99:99");
    bool west = has_shape(text, "9999-99-99T99:99:99-99:99");
    bool has_time = east || west || has_shape(text, "9999-99-99T99:99:99Z");
    if (!has_time && !has_shape(text, "9999-99-99"))
        return refuse(text, error);
    int year = two_digits(text) * 100 + two_digits(text + 2), month = two_digits(text + 5);
    int64_t day_s = (int64_t)(two_digits(text + 8) - 1) * DAY_S;
    int time_s = has_time ? hours_and_minutes(text + 11) : 0;
    int second = has_time ? two_digits(text + 17) : 0;
    int zone_s = east || west ? hours_and_minutes(text + 20) : 0;
    if (month < 1 || month > 12 || day_s < 0 || time_s < 0 || second > 59 || zone_s < 0)
        return refuse(text, error);
    int64_t result = -1;
    if (year >= FIRST_YEAR && year <= LAST_YEAR) {
        int months = (year - FIRST_YEAR) * 12 + month - 1;
        if (day_s >= seconds_in_month(months))
            return refuse(text, error);
        result = start_of_month(months) + day_s + time_s + second + (east ? -zone_s : zone_s);
    }
    if (result < 0 || result >= start_of_month((LAST_YEAR + 1 - FIRST_YEAR) * 12))
        return error_set(error, -EINVAL,
                         "'%s' is out of range: a date must be in the years %d to %d", text,
                         FIRST_YEAR, LAST_YEAR);
    *seconds = result;
    return 0;
}

void date_format(int64_t seconds, struct text *text)
{
    int month = 0;
    while (seconds >= seconds_in_month(month))
        seconds -= seconds_in_month(month++);
    int rest = (int)seconds;
    text_append(text, "%d-%02d-%02dT%02d:%02d:%02dZ", FIRST_YEAR + month / 12, month % 12 + 1,
                rest / DAY_S + 1, rest / 3600 % 24, rest / 60 % 60, rest % 60);
}
