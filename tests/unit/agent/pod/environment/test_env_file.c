/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>

#include "environment/environment.h"
#include "fact.h"

static const char absent[] = "(absent)";

FACT(values_are_quoted_and_anything_else_spoils_the_file)
{
    static const struct {
        const char *text, *value; /* of A; NULL: refused */
    } cases[] = {
        { "", absent },
        { "A=''", "" },
        { "A= ", "" },
        { "A=\t# none", "" },
        { "A='1'", "1" },
        { "\n  # about\n\tB='2'\r\nA='x y' # why\n", "x y" },
        { "B='\nA='\nA='3'\n", "3" },
        { "B='\n#A=\n'\nA='two\nlines'\n", "two\nlines" },
        { "A='$B \\n \"'", "$B \\n \"" },
        { "A='two\r\nlines\r'\r\n", "two\nlines\r" },
        { "A='1'\nA='2'", "1" },
        { "A='1'\nB=2\n", "1" }, /* not read so far */
        { "AB='1'", absent },
        { "A= '1'", NULL },
        { "B= '1'\nA='2'", NULL },
        { "A='1'#c", NULL },
        { "A=\r\n", NULL },
        { "A =' 1'", NULL },
        { "A=1", NULL },
        { "A=\"1\"", NULL },
        { "A=", NULL },
        { "A='1", NULL },
        { "A='1'2", NULL },
        { "='1'", NULL },
        { "A", NULL },
        { "export A='1'", absent },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(arena_unref) struct arena *arena = arena_new(4096);
        const char *value = NULL;
        int r = env_file_get(cases[i].text, "A", arena, &value);
        if (r == 0 && !value)
            value = absent;
        if (r != (cases[i].value ? 0 : -EINVAL) || !str_eq(value, cases[i].value))
            fail_msg("%s: %d, %s", cases[i].text, r, str_or(value, "-"));
    }
}
