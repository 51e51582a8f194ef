/* Checks that the OpenAPI description has exactly the paths, methods and query keys that the server
 * has. tests/integration/severd/openapi.py validates real responses against it. */
#include "tests/lib/test.h"

#include <ctype.h>
#include <string.h>

#include "proxy/api/internal.h"

static json_t *find_operation(json_t *paths, const struct api_path *path)
{
    char method[8] = "";
    for (size_t i = 0; path->method[i]; i++)
        method[i] = (char)tolower((unsigned char)path->method[i]);
    return json_object_get(json_object_get(paths, path->pattern), method);
}

static void expect_same_query(json_t *operation, const struct api_path *path)
{
    static const struct api_query none = {0};
    const struct api_query *query = path->query ? path->query : &none;
    size_t index;
    json_t *parameter;
    json_array_foreach(json_object_get(operation, "parameters"), index, parameter)
    {
        const char *name = json_string_value(json_object_get(parameter, "name"));
        if (!name) /* It refers to a shared header. */
            continue;
        if (!query->key || strcmp(query->key, name) != 0)
            fail_msg("%s %s: openapi.json has the query key %s", path->method, path->pattern, name);
        query++;
    }
    if (query->key)
        fail_msg("%s %s: openapi.json lacks the query key %s", path->method, path->pattern,
                 query->key);
}

static void the_description_has_every_endpoint_and_no_other(void **state)
{
    (void)state;
    struct api_call call = {0};
    assert_int_equal(api_get_openapi(&call, NULL), API_OK);
    json_t *paths = json_object_get(call.result, "paths"), *item;
    for (size_t i = 0; i < api_path_count; i++) {
        json_t *operation = find_operation(paths, &api_paths[i]);
        if (!operation)
            fail_msg("openapi.json lacks %s %s", api_paths[i].method, api_paths[i].pattern);
        expect_same_query(operation, &api_paths[i]);
    }
    const char *pattern;
    size_t described = 0;
    json_object_foreach(paths, pattern, item)
    {
        bool has_name = strstr(pattern, "{name}") != NULL;
        assert_int_equal(json_object_get(item, "parameters") != NULL, has_name);
        described += json_object_size(item) - has_name;
    }
    assert_int_equal(described, api_path_count);
    json_decref(call.result);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_description_has_every_endpoint_and_no_other),
    };
    return cmocka_run_group_tests_name("openapi", tests, NULL, NULL);
}
