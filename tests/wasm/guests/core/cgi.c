/* SPDX-License-Identifier: Apache-2.0 */
/* A Wagi program. It copies the request body, which therefore supplies the response headers, and then prints its
 * arguments and environment. The query "fail" makes it exit with an error afterwards. */
#include <stdio.h>
#include <string.h>

extern char **environ;

int main(int argc, char **argv)
{
    for (int byte = getchar(); byte != EOF; byte = getchar())
        (void)putchar(byte);
    for (int i = 0; i < argc; i++)
        (void)printf("argv%d=%s\n", i, argv[i]);
    for (char **variable = environ; *variable; variable++)
        (void)puts(*variable);
    return strcmp(argv[argc - 1], "fail") == 0;
}
