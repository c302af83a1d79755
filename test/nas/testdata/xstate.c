// A library that is preloaded into user-mode-linux, so that it boots on processors with AMX.
//
// Up to Linux 6.12, user-mode-linux has a buffer of a fixed size for the vector registers of its processes.
// AMX makes the host's set of registers larger, and the host refuses to write a part of it (see
// xstateregs_set in arch/x86/kernel/fpu/regset.c). The guest never uses AMX, so the rest may be zeros.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <string.h>
#include <sys/types.h>
#include <sys/uio.h>

#include <linux/ptrace.h>

static long (*host_ptrace)(int request, pid_t pid, void *address, void *data);

__attribute__((constructor)) static void find_host_ptrace(void) { host_ptrace = dlsym(RTLD_NEXT, "ptrace"); }

long ptrace(int request, pid_t pid, void *address, void *data) {
	// The host ignores what exceeds its own size. The kernel's stacks are too small for this buffer.
	static char padded[32 << 10];

	if (request != PTRACE_SETREGSET || address != (void *)NT_X86_XSTATE) {
		return host_ptrace(request, pid, address, data);
	}
	const struct iovec *registers = data;
	memcpy(padded, registers->iov_base, registers->iov_len);
	return host_ptrace(request, pid, address, &(struct iovec){padded, sizeof padded});
}
