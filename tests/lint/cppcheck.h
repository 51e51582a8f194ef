/* cppcheck does not read system headers, so this file defines jansson's loop macros for it. They
 * can't be given with -D: a semicolon there makes cppcheck skip every file without a word. */
#define json_array_foreach(array, index, value)                                                    \
    for (index = 0; index < json_array_size(array) && (value = json_array_get(array, index));      \
         index++)
#define json_object_foreach(object, key, value) for (; (value = json_object_next(object, &key));)

/* It does not know these keywords of C23. */
#define constexpr const
#define nullptr ((void *)0)
