//go:build linux && amd64

package tracee

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"os"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file follows a thread one instruction at a time, and tells whether these instructions have changed anything.

// State stands for the general registers of a thread. It is the same in every run in which they are.
type State struct {
	Address   uint64 // of the next instruction
	registers uint64 // a hash
}

// Compare orders states by their addresses first.
func (s State) Compare(other State) int {
	return cmp.Or(cmp.Compare(s.Address, other.Address), cmp.Compare(s.registers, other.registers))
}

// These flags of the processor belong to the tracer.
const (
	stepFlag   = 0x100
	resumeFlag = 0x10000 // lets the next instruction pass its breakpoint
)

// State returns the state of Regs.
func (t *Thread) State() State {
	const prime = 0x100000001b3 // of the hash FNV
	r := &t.Regs
	state := State{Address: r.Rip}
	for _, word := range [...]uint64{
		r.Rax, r.Rbx, r.Rcx, r.Rdx, r.Rsi, r.Rdi, r.Rbp, r.Rsp, r.R8, r.R9, r.R10, r.R12, r.R13, r.R14, r.R15,
		r.Eflags &^ (stepFlag | resumeFlag), r.R11 &^ stepFlag, // a system call copies the flags to R11
	} {
		state.registers = (state.registers ^ word) * prime
		state.registers ^= state.registers >> 32
	}
	return state
}

// AllowSteps unblocks SIGTRAP until restore is called. A step would otherwise do so for good, and remove its handler.
func (t *Thread) AllowSteps() (restore func()) {
	var mask uint64
	t.ptrace(unix.PTRACE_GETSIGMASK, unsafe.Sizeof(mask), unsafe.Pointer(&mask))
	allowed := mask &^ (1 << (unix.SIGTRAP - 1))
	if allowed == mask {
		return func() {}
	}
	t.ptrace(unix.PTRACE_SETSIGMASK, unsafe.Sizeof(allowed), unsafe.Pointer(&allowed))
	return func() { t.ptrace(unix.PTRACE_SETSIGMASK, unsafe.Sizeof(mask), unsafe.Pointer(&mask)) }
}

// CanStep reports whether the next instruction is an ordinary one, or one of the given system calls.
func (t *Thread) CanStep(calls []uint64) bool {
	const breakpoint = 0xcc
	const firstRestart, lastRestart = -516, -512 // the results with which the kernel repeats an interrupted call
	if int64(t.Call()) >= 0 && firstRestart <= t.Result() && t.Result() <= lastRestart {
		return false
	}
	code := t.Load[[2]byte](t.Regs.Rip)
	if slices.Equal(code[:], syscallInstruction) {
		return slices.Contains(calls, t.Regs.Rax)
	}
	return code[0] != breakpoint
}

// AfterStep reports whether a thread that was resumed with PTRACE_SINGLESTEP has stopped because of that.
func AfterStep(status unix.WaitStatus) bool {
	return status.Stopped() && status.StopSignal() == unix.SIGTRAP && Event(status) == 0
}

// The offsets of two debug registers in struct user.
const (
	breakpointAddress = 848
	breakpointControl = 904
)

func (t *Thread) setDebugRegister(offset uintptr, value uint64) {
	_, _, _ = unix.RawSyscall6(unix.SYS_PTRACE, unix.PTRACE_POKEUSR, uintptr(t.ID), offset, uintptr(value), 0, 0)
}

// SetBreakpoint makes the thread stop before its next instruction, and whenever it returns there. A thread has one
// breakpoint, which changes no memory, and which execve removes. On a machine without debug registers it has no effect.
func (t *Thread) SetBreakpoint() {
	const isEnabled = 1
	t.setDebugRegister(breakpointAddress, t.Regs.Rip)
	t.setDebugRegister(breakpointControl, isEnabled)
	t.Regs.Eflags &^= resumeFlag // the kernel sets it at each stop
	t.StoreRegs()
}

// ClearBreakpoint removes the breakpoint.
func (t *Thread) ClearBreakpoint() { t.setDebugRegister(breakpointControl, 0) }

// AtBreakpoint reports whether the thread has stopped at its breakpoint.
func (t *Thread) AtBreakpoint(status unix.WaitStatus) bool {
	const fromDebugRegister = 4 // TRAP_HWBKPT
	if !AfterStep(status) {
		return false
	}
	code, _ := t.SignalCode()
	return code == fromDebugRegister
}

// Postpone makes the thread leave the system call that it is entering, and enter it again.
func (t *Thread) Postpone() {
	call := int64(t.Call())
	t.Regs.Rip -= uint64(len(syscallInstruction))
	t.Skip(call)
}

var memorySeed = maphash.MakeSeed()

// HashMemory returns a hash of the thread's vector registers, and of the writable pages of its process.
func (t *Thread) HashMemory() uint64 {
	var sum maphash.Hash
	sum.SetSeed(memorySeed)
	const extendedState, maxStateSize = 0x202, 16 << 10 // NT_X86_XSTATE
	vectors := make([]byte, maxStateSize)
	t.ptrace(unix.PTRACE_GETREGSET, extendedState, unsafe.Pointer(&unix.Iovec{Base: &vectors[0], Len: maxStateSize}))
	_, _ = sum.Write(vectors) // a hash never fails
	pages, err := os.Open(t.Path("pagemap"))
	if err != nil {
		return sum.Sum64()
	}
	defer func() { _ = pages.Close() }()       // it was only read
	mappings, _ := os.ReadFile(t.Path("maps")) // a thread that has ended has none
	for line := range strings.Lines(string(mappings)) {
		const maxSize = 256 << 30 // only the shadow memory of a sanitizer is larger, and its map would take minutes to read
		var from, to uint64
		var rights string
		_, err := fmt.Sscanf(line, "%x-%x %s", &from, &to, &rights)
		if err == nil && strings.Contains(rights, "w") && to-from <= maxSize {
			t.hashPages(&sum, pages, from, to)
		}
	}
	return sum.Sum64()
}

// hashPages adds the pages of a range that are in memory or in swap. To read any other could ask a FUSE server.
func (t *Thread) hashPages(sum *maphash.Hash, pages *os.File, from, to uint64) {
	const pageSize, batch = 4096, 4096
	const isPresentOrSwapped = 3 << 62 // see proc_pid_pagemap(5)
	page := make([]byte, pageSize)
	entries := make([]uint64, batch)
	for ; from < to; from += batch * pageSize {
		n, _ := pages.ReadAt(Bytes(entries[:min(batch, (to-from)/pageSize)]), int64(from/pageSize*8))
		for i, entry := range entries[:n/8] {
			if entry&isPresentOrSwapped != 0 && t.Read(from+uint64(i)*pageSize, page) {
				_, _ = sum.Write(page)
			}
		}
	}
}
