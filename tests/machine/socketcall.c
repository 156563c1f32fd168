/* SPDX-License-Identifier: Apache-2.0 */
/* socketcall.c - opens sockets as an i386 program does, and prints the result for each family. It connects none. */
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>

#ifdef __x86_64__
enum { I386_SOCKETCALL = 102, SOCKETCALL_SOCKET = 1 };

static const char *open_socket(uint32_t family, uint32_t type)
{
    uint32_t *args =
        mmap(NULL, 3 * sizeof(*args), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_32BIT, -1, 0);
    int result = 0;

    if (args == MAP_FAILED)
        return "failed";
    args[0] = family;
    args[1] = type;
    __asm__ volatile("int $0x80"
                     : "=a"(result)
                     : "a"(I386_SOCKETCALL), "b"(SOCKETCALL_SOCKET), "c"(args)
                     : "memory", "r8", "r9", "r10", "r11");
    return result >= 0 ? "opened" : result == -EACCES ? "denied" : "failed";
}
#else
/* Other architectures have no socketcall. Their seccomp filter sees the family, and fails the call with EPERM. */
static const char *open_socket(uint32_t family, uint32_t type)
{
    return socket((int)family, (int)type, 0) >= 0 ? "opened" : errno == EPERM ? "denied" : "failed";
}
#endif

int main(void)
{
    return printf("inet=%s alg=%s vsock=%s\n", open_socket(AF_INET, SOCK_STREAM), open_socket(AF_ALG, SOCK_SEQPACKET),
                  open_socket(AF_VSOCK, SOCK_STREAM)) < 0;
}
