/* SPDX-License-Identifier: Apache-2.0 */
#include <libgen.h>
#include <stdlib.h>

#include "fact.h"

/* The priority makes this run before the constructors of startup.c. */
__attribute__((constructor(101))) static void set_path_without_sbin(void)
{
    (void)setenv("PATH", "/usr/bin:/bin", 1);
}

FACT(the_sbin_directories_come_before_the_bundled_programs)
{
    AUTO(free) char *self = realpath("/proc/self/exe", NULL);
    AUTO(free) char *expected = xasprintf("/usr/bin:/bin:/usr/local/sbin:/usr/sbin:/sbin:%s", dirname(self));

    assert_string_equal(getenv("PATH"), expected);
}
