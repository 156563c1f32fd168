/* SPDX-License-Identifier: Apache-2.0 */
/*
 * This command overwrites all memory that it can see, and checks the WASI 0.1 functions that take pointers. It works in
 * the directory $DIRECTORY.
 *
 * Flags: -mbulk-memory -D_GNU_SOURCE -Wl,--max-memory=16777216
 */
#include <assert.h>
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { PAGE = 65536, MAX_PAGES = 256 };

static void check_contents(int directory)
{
    char text[8] = "";
    struct stat st;
    int fd = openat(directory, "file", O_CREAT | O_RDWR, 0600);
    assert(writev(fd, (struct iovec[]){ { NULL, 0 }, { "abcd", 4 } }, 2) == 4);
    assert(write(fd, "", 0) == 0 && pwrite(fd, "ef", 2, 4) == 2);
    assert(lseek(fd, 1, SEEK_SET) == 1 && read(fd, text, 2) == 2 && lseek(fd, 0, SEEK_CUR) == 3);
    assert(pread(fd, text + 2, 2, 4) == 2 && strcmp(text, "bcef") == 0);
    assert(fstat(fd, &st) == 0 && st.st_size == 6 && (fcntl(fd, F_GETFL) & O_ACCMODE) == O_RDWR);
}

static void check_paths(int directory)
{
    char target[8] = "";
    struct stat st;
    struct dirent *entry;
    assert(mkdirat(directory, "sub", 0700) == 0 && unlinkat(directory, "sub", AT_REMOVEDIR) == 0);
    assert(linkat(directory, "file", directory, "hard", 0) == 0 && unlinkat(directory, "file", 0) == 0);
    assert(renameat(directory, "hard", directory, "moved") == 0 && symlinkat("moved", directory, "soft") == 0);
    assert(readlinkat(directory, "soft", target, sizeof(target)) == 5 && strcmp(target, "moved") == 0);
    assert(utimensat(directory, "moved", (struct timespec[]){ { 7, 0 }, { 9, 0 } }, 0) == 0);
    assert(fstatat(directory, "soft", &st, 0) == 0 && st.st_mtim.tv_sec == 9);
    for (DIR *list = fdopendir(directory); (entry = readdir(list));)
        printf("entry %s\n", entry->d_name);
}

static void check_clocks_and_random(void)
{
    struct timespec now = { 0 }, resolution = { 0 };
    unsigned long long random = 0;
    assert(clock_gettime(CLOCK_REALTIME, &now) == 0 && now.tv_sec > 0);
    assert(clock_getres(CLOCK_MONOTONIC, &resolution) == 0 && resolution.tv_nsec > 0);
    assert(usleep(1) == 0 && getentropy(&random, sizeof(random)) == 0 && random != 0);
}

/* TinyGo's heap also extends to the end of memory. This function destroys libc's heap. */
static void overwrite_memory(void)
{
    extern char __heap_base;
    size_t pages = __builtin_wasm_memory_size(0);
    assert(__builtin_wasm_memory_grow(0, MAX_PAGES - pages) == pages);
    assert(__builtin_wasm_memory_grow(0, 1) == (size_t)-1);
    memset(&__heap_base, 0xff, __builtin_wasm_memory_size(0) * PAGE - (size_t)&__heap_base);
    assert(*(volatile char *)(MAX_PAGES * PAGE - 1) == -1);
}

int main(int argc, char **argv)
{
    int directory = open(getenv("DIRECTORY"), O_RDONLY | O_DIRECTORY);
    assert(directory >= 0 && !argv[argc]);
    for (int i = 1; i < argc; i++)
        printf("argument %s\n", (char *)memmove(argv[i], argv[i] + 1, strlen(argv[i])));
    check_contents(directory);
    check_paths(directory);
    check_clocks_and_random();
    overwrite_memory();
    puts("finished");
    return 0;
}
