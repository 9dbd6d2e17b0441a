//go:build linux && amd64

package tracee

import (
	"slices"

	"golang.org/x/sys/unix"
)

const (
	// SystemCallAddress is the address of the code of [goSystemCall] in each process.
	SystemCallAddress = PageAddress + systemCallOffset
	// Unobserved is the sixth argument of a call that needs no stop. The kernel ignores that argument for getpeername,
	// and for a call of recvfrom or sendto that has no socket address.
	Unobserved = 0x43415053
)

// goSystemCall returns a replacement for the instructions with which Go makes a system call. It turns a read or a
// write on a non-blocking socket into an [Unobserved] call. Capsize's own clients and proxies make more of these calls
// than the nodes make of all calls together, and a seccomp filter cannot tell whether a descriptor blocks. It
// does the same for getpeername, from whose result Capsize's programs need not have the proxies removed.
func goSystemCall() []byte {
	transfer := slices.Concat(
		withNumber(unix.SYS_RECVFROM, 0xb8),        // mov eax, SYS_RECVFROM
		[]byte{0x29, 0xd8},                         // sub eax, ebx, which gives SYS_SENDTO for SYS_WRITE
		[]byte{0x45, 0x31, 0xd2, 0x45, 0x31, 0xc0}, // xor r10d, r10d; xor r8d, r8d
		withNumber(Unobserved, 0x41, 0xb9),         // mov r9d, Unobserved
		[]byte{0x0f, 0x05},                         // syscall
		[]byte{0x48, 0x83, 0xf8, 0xa8},             // cmp rax, -ENOTSOCK
		[]byte{0x74, 1, 0xc3})                      // je over the next; ret
	readOrWrite := slices.Concat(
		[]byte{0x48, 0x89, 0xc3, 0x49, 0x89, 0xf0}, // mov rbx, rax; mov r8, rsi
		withNumber(unix.F_GETFL, 0xbe),             // mov esi, F_GETFL
		withNumber(unix.SYS_FCNTL, 0xb8),           // mov eax, SYS_FCNTL
		[]byte{0x0f, 0x05, 0x4c, 0x89, 0xc6},       // syscall; mov rsi, r8
		withNumber(unix.O_NONBLOCK, 0xa9),          // test eax, O_NONBLOCK
		[]byte{0x74, byte(len(transfer))},          // jz over the transfer
		transfer,
		[]byte{0x48, 0x89, 0xd8}) // mov rax, rbx
	return slices.Concat(
		[]byte{0x49, 0x89, 0xf2, 0x48, 0x89, 0xfa}, // mov r10, rsi; mov rdx, rdi
		[]byte{0x48, 0x89, 0xce, 0x48, 0x89, 0xdf}, // mov rsi, rcx; mov rdi, rbx
		[]byte{0x83, 0xf8, unix.SYS_GETPEERNAME},   // cmp eax, SYS_GETPEERNAME
		[]byte{0x75, 6},                            // jne over the next
		withNumber(Unobserved, 0x41, 0xb9),         // mov r9d, Unobserved
		[]byte{0x48, 0x83, 0xf8, unix.SYS_WRITE},   // cmp rax, SYS_WRITE
		[]byte{0x77, byte(len(readOrWrite))},       // ja to the last line
		readOrWrite,
		[]byte{0x0f, 0x05, 0xc3}) // syscall; ret
}
