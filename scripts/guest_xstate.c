/* Lets Debian 12's User-Mode Linux run on a processor with AMX; test_kernel.sh preloads it.
 *
 * That kernel saves the registers only up to those of AVX-512, but the host's ptrace() restores
 * all or none. So the rest is taken from the process itself. The guest's programs do not use AMX.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <linux/ptrace.h>
#include <string.h>
#include <sys/uio.h>

static long (*libc_ptrace)(int request, ...);

__attribute__((constructor)) static void find_ptrace(void) {
  libc_ptrace = dlsym(RTLD_NEXT, "ptrace");
}

long ptrace(int request, pid_t pid, long address, void *data) {
  static char registers[32768]; /* the guest has one CPU, and small stacks */
  struct iovec all = {registers, sizeof registers};
  const struct iovec *saved = data;

  if (request != PTRACE_SETREGSET || address != NT_X86_XSTATE)
    return libc_ptrace(request, pid, address, data);
  if (libc_ptrace(PTRACE_GETREGSET, pid, address, &all) < 0)
    return -1;
  memcpy(registers, saved->iov_base, saved->iov_len < all.iov_len ? saved->iov_len : all.iov_len);
  return libc_ptrace(PTRACE_SETREGSET, pid, address, &all);
}
