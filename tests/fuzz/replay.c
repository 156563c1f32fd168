/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replay.c - the main() of a fuzzer in a build without libFuzzer.
 *
 * "fuzz_NAME DIRECTORY" passes each file of the directory to the fuzzer once. A missing or empty corpus is an error,
 * because the test would otherwise pass without running anything.
 */
#include <dirent.h>
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fuzz.h"

static int is_input(const struct dirent *entry)
{
    return entry->d_name[0] != '.';
}

/* The buffer has the exact size of the input, so that AddressSanitizer reports a read past its end. */
static void replay(int corpus, const char *name)
{
    int fd = openat(corpus, name, O_RDONLY | O_CLOEXEC);
    struct stat st;

    if (fd < 0 || fstat(fd, &st) < 0)
        err(EXIT_FAILURE, "cannot open %s", name);
    uint8_t *data = malloc((size_t)st.st_size);
    if (!data || read(fd, data, (size_t)st.st_size) != st.st_size)
        err(EXIT_FAILURE, "cannot read %s", name);
    (void)close(fd);
    (void)fprintf(stderr, "replaying %s\n", name);
    (void)LLVMFuzzerTestOneInput(data, (size_t)st.st_size);
    free(data);
}

int main(int argc, char **argv)
{
    struct dirent **inputs = NULL;

    if (argc != 2)
        errx(2, "expected one argument, the corpus directory");
    int corpus = open(argv[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int len = corpus < 0 ? -1 : scandirat(corpus, ".", &inputs, is_input, alphasort);
    if (len < 0)
        err(EXIT_FAILURE, "cannot read the corpus %s", argv[1]);
    if (len == 0)
        errx(EXIT_FAILURE, "the corpus %s is empty", argv[1]);
    for (int i = 0; i < len; i++) {
        replay(corpus, inputs[i]->d_name);
        free(inputs[i]);
    }
    free(inputs);
    (void)close(corpus);
    return EXIT_SUCCESS;
}
