//go:build linux && amd64

package tracee

// This file lets programs read virtual time without a system call.
//
// Programs read the clock through the vDSO, a small library that the kernel maps into every process (see vdso(7)). A
// supervised process gets a copy whose functions read a [Page] instead. One page serves all processes, because only one
// thread runs at a time, and the supervisor fills the page before it resumes a thread.

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// PageAddress is where each process maps the segment. The sanitizers of C++ leave this range to the application.
	PageAddress = 0x7e8000000000
	// AuxiliaryKey is AT_SYSINFO_EHDR, under which a new program finds the address of its vDSO.
	AuxiliaryKey = 33
	// CounterAddress is the address of the monotonic time in each process, which also serves as a cycle counter.
	CounterAddress = PageAddress + pageOffset + uint64(unsafe.Offsetof(Page{}.Monotonic))
	// WallClocks has a bit for the ID of each clock that shows the date.
	WallClocks = 1<<unix.CLOCK_REALTIME | 1<<unix.CLOCK_REALTIME_COARSE | 1<<unix.CLOCK_REALTIME_ALARM | 1<<unix.CLOCK_TAI
	// UnusedClock is the only ID up to CLOCK_TAI that no clock has.
	UnusedClock = 10
	// ScratchAddress is the address of ScratchSize bytes in each process, for the arguments of the calls that the
	// supervisor lets it make.
	ScratchAddress = PageAddress + scratchOffset
	ScratchSize    = 0x5000

	// The segment has the copy of the vDSO, the new functions, the page, and the scratch memory.
	codeOffset       = 0x8000
	systemCallOffset = 0x8800
	pageOffset       = 0x9000
	scratchOffset    = 0xa000
	segmentSize      = scratchOffset + ScratchSize
)

// Page is the state of the clocks of the running thread, in nanoseconds. The machine code depends on its layout.
type Page struct {
	// Readings is how often the thread may still read a clock. After that a reading is a system call, so that a loop
	// which waits for a time lets other threads run.
	Readings        int64
	Monotonic, Wall int64
	// Each reading adds these steps to the clocks.
	MonotonicStep, WallStep int64
	// The processor times of the process and of the thread are Monotonic plus these offsets.
	ProcessOffset, ThreadOffset int64
}

// Segment is shared memory of System V, which a process can map with a single call and without a descriptor.
type Segment struct {
	ID   int
	Page *Page
}

// NewPage creates a segment, which lasts until its last process ends.
func NewPage() (Segment, error) {
	id, err := unix.SysvShmGet(unix.IPC_PRIVATE, segmentSize, unix.IPC_CREAT|0o777)
	if err != nil {
		return Segment{}, fmt.Errorf("create shared memory: %w", err)
	}
	memory, err := unix.SysvShmAttach(id, 0, 0)
	_, _ = unix.SysvShmCtl(id, unix.IPC_RMID, nil) // otherwise it ends with the namespace
	if err != nil {
		return Segment{}, fmt.Errorf("map shared memory: %w", err)
	}
	if err := copyOwn(memory[:codeOffset]); err != nil {
		return Segment{}, err
	}
	if err := redirect(memory); err != nil {
		return Segment{}, fmt.Errorf("read the kernel's vDSO: %w", err)
	}
	copy(memory[systemCallOffset:], goSystemCall())
	return Segment{id, (*Page)(unsafe.Pointer(&memory[pageOffset]))}, nil
}

// copyOwn copies the vDSO of this process, and whatever is mapped after it.
func copyOwn(to []byte) error {
	vector, err := unix.Auxv()
	if err != nil {
		return fmt.Errorf("find the kernel's vDSO: %w", err)
	}
	own := Thread{ID: os.Getpid()}
	for _, entry := range vector {
		if entry[0] == AuxiliaryKey {
			own.Read(uint64(entry[1]), to) // it stops at the first page that is not mapped
		}
	}
	return nil
}

// redirect begins each function of the copy with a jump to its replacement.
func redirect(memory []byte) error {
	library, err := elf.NewFile(bytes.NewReader(memory))
	if err != nil {
		return err
	}
	symbols, err := library.DynamicSymbols()
	if err != nil {
		return err
	}
	const jumpLength = 5
	replacements := functions()
	free := codeOffset
	for _, symbol := range symbols {
		name, isFunction := strings.CutPrefix(symbol.Name, "__vdso_")
		if code := replacements[name]; isFunction && code != nil {
			copy(memory[symbol.Value:], withNumber(uint32(free)-uint32(symbol.Value)-jumpLength, 0xe9))
			free += copy(memory[free:], code)
		}
	}
	return nil
}

// functions returns the machine code of the replacements, by name.
func functions() map[string][]byte {
	returnZero := []byte{0x31, 0xc0, 0xc3}
	return map[string][]byte{
		"clock_gettime": slices.Concat(
			[]byte{0x83, 0xff, UnusedClock, 0x74, 5},    // cmp edi, UnusedClock; je to the system call
			[]byte{0x83, 0xff, unix.CLOCK_TAI, 0x76, 8}, // cmp edi, CLOCK_TAI; jbe over the system call
			systemCall(unix.SYS_CLOCK_GETTIME),
			readWall(unix.SYS_CLOCK_GETTIME),
			withNumber(WallClocks, 0xb9),                               // mov ecx, WallClocks
			[]byte{0x0f, 0xa3, 0xf9, 0x72, 4},                          // bt ecx, edi; jc over the next
			[]byte{0x49, 0x8b, 0x40, 8},                                // mov rax, Monotonic
			[]byte{0x83, 0xff, unix.CLOCK_PROCESS_CPUTIME_ID, 0x75, 4}, // cmp edi, that clock; jne over the next
			[]byte{0x49, 0x03, 0x40, 40},                               // add rax, ProcessOffset
			[]byte{0x83, 0xff, unix.CLOCK_THREAD_CPUTIME_ID, 0x75, 4},  // cmp edi, that clock; jne over the next
			[]byte{0x49, 0x03, 0x40, 48},                               // add rax, ThreadOffset
			divide(1e9),
			[]byte{0x48, 0x89, 0x06, 0x48, 0x89, 0x56, 8}, // mov [rsi], rax; mov [rsi+8], rdx
			returnZero),
		"gettimeofday": slices.Concat(
			readWall(unix.SYS_GETTIMEOFDAY),
			divide(1e3),
			divide(1e6),
			[]byte{0x48, 0x85, 0xff, 0x74, 7},             // test rdi, rdi; jz over the next line
			[]byte{0x48, 0x89, 0x07, 0x48, 0x89, 0x57, 8}, // mov [rdi], rax; mov [rdi+8], rdx
			[]byte{0x48, 0x85, 0xf6, 0x74, 7},             // test rsi, rsi; jz over the next
			withNumber(0, 0x48, 0xc7, 0x06),               // mov qword [rsi], 0
			returnZero),
		"time": slices.Concat(
			readWall(unix.SYS_TIME),
			divide(1e9),
			[]byte{0x48, 0x85, 0xff, 0x74, 3}, // test rdi, rdi; jz over the next
			[]byte{0x48, 0x89, 0x07, 0xc3}),   // mov [rdi], rax; ret
		"getcpu":       systemCall(unix.SYS_GETCPU),
		"clock_getres": systemCall(unix.SYS_CLOCK_GETRES),
		"getrandom":    {0x48, 0xc7, 0xc0, 0xda, 0xff, 0xff, 0xff, 0xc3}, // return -ENOSYS
	}
}

// readWall counts a reading, and leaves the wall clock in rax and the address of the page in r8. If no reading is left,
// it returns the result of a system call instead.
func readWall(call uint32) []byte {
	return slices.Concat(
		binary.LittleEndian.AppendUint64([]byte{0x49, 0xb8}, PageAddress+pageOffset), // mov r8, the page
		[]byte{0x49, 0x83, 0x38, 0, 0x7f, 8},                                         // cmp Readings, 0; jg over the call
		systemCall(call),
		[]byte{0x49, 0xff, 0x08},                           // dec Readings
		[]byte{0x49, 0x8b, 0x40, 24, 0x49, 0x01, 0x40, 8},  // Monotonic += MonotonicStep
		[]byte{0x49, 0x8b, 0x40, 32, 0x49, 0x01, 0x40, 16}, // Wall += WallStep
		[]byte{0x49, 0x8b, 0x40, 16})                       // mov rax, Wall
}

// divide divides rax, and leaves the remainder in rdx.
func divide(by uint32) []byte { return append(withNumber(by, 0x31, 0xd2, 0xb9), 0x48, 0xf7, 0xf1) }

// systemCall makes a system call and returns, in eight bytes.
func systemCall(number uint32) []byte { return append(withNumber(number, 0xb8), 0x0f, 0x05, 0xc3) }

func withNumber(number uint32, code ...byte) []byte {
	return binary.LittleEndian.AppendUint32(code, number)
}
