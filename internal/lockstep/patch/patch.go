// Package patch finds the places where common runtimes ask the processor for a random number or for its cycle counter.
// Such an instruction makes no system call, and not every machine can trap it, so the supervisor changes these places
// in the memory of a process. It also finds where Go makes its system calls. No file is changed.
package patch

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"io"
	"strings"
)

// Edit replaces some code of a file.
type Edit struct {
	Offset uint64 // in the file
	Code   []byte
}

// Program describes an executable or a library for amd64.
type Program struct {
	IsGo  bool
	Edits []Edit
	// SystemCallEdits let a Go program make its system calls through [Targets].SystemCall. It works without them too.
	SystemCallEdits []Edit
	// EntryOffset is the offset of the first instruction in the file.
	EntryOffset uint64
}

// Targets has the addresses to which the edits of a Go program refer.
type Targets struct {
	// Counter is the address of the cycle counter.
	Counter uint64
	// SystemCall is the address of a function that makes a system call with the registers of Go's convention.
	SystemCall uint64
}

// Read examines a file. A file that cannot be parsed needs no edits, because it may run nevertheless.
func Read(file io.ReaderAt, targets Targets) Program {
	parsed, err := elf.NewFile(file)
	if err != nil {
		return Program{}
	}
	text := parsed.Section(".text")
	if text == nil || text.Type != elf.SHT_PROGBITS || text.ReaderAt == nil {
		return Program{}
	}
	program := Program{IsGo: parsed.Section(".go.buildinfo") != nil, EntryOffset: parsed.Entry - text.Addr + text.Offset}
	if program.IsGo {
		program.Edits = cycleCounterOfGo(text, targets.Counter)
		program.SystemCallEdits = systemCallOfGo(text, targets.SystemCall)
	} else {
		program.Edits = randomDeviceOfCxx(parsed, text)
	}
	return program
}

// cycleCounterOfGo edits runtime.cputicks, with which Go before 1.22 seeds the order of select statements and maps.
func cycleCounterOfGo(text *elf.Section, counterAddress uint64) []Edit {
	// A jump to the code for older processors precedes the pattern.
	const jumpLength = 2
	pattern := []byte{0x0f, 0x01, 0xf9, 0x48, 0xc1, 0xe2, 0x20, 0x48, 0x01, 0xd0} // rdtscp; shl rdx, 32; add rax, rdx
	at, ok := find(text, pattern)
	if !ok {
		return nil
	}
	code := binary.LittleEndian.AppendUint64([]byte{0x90, 0x90, 0x48, 0xa1}, counterAddress) // mov rax, [counter]
	return []Edit{{at - jumpLength, code}}
}

// systemCallOfGo edits Syscall6, through which all packages but the runtime make their system calls.
func systemCallOfGo(text *elf.Section, function uint64) []Edit {
	// mov r10, rsi; mov rdx, rdi; mov rsi, rcx; mov rdi, rbx; syscall
	at, ok := find(text, []byte{0x49, 0x89, 0xf2, 0x48, 0x89, 0xfa, 0x48, 0x89, 0xce, 0x48, 0x89, 0xdf, 0x0f, 0x05})
	if !ok {
		return nil
	}
	code := binary.LittleEndian.AppendUint64([]byte{0x49, 0xbb}, function) // mov r11, function
	return []Edit{{at, append(code, 0x41, 0xff, 0xd3, 0x90)}}              // call r11; nop
}

// find returns the offset in the file of the first place in a section that has a pattern.
func find(section *elf.Section, pattern []byte) (offset uint64, ok bool) {
	chunk := make([]byte, 1<<20)
	for from := 0; ; from += len(chunk) - len(pattern) {
		n, err := section.ReadAt(chunk, int64(from))
		if at := bytes.Index(chunk[:n], pattern); at >= 0 {
			return section.Offset + uint64(from+at), true
		}
		if err != nil {
			return 0, false
		}
	}
}

// randomDeviceOfCxx edits the constructor of std::random_device in libstdc++. It uses rdseed or rdrand if cpuid names
// Intel or AMD as the vendor, and asks the kernel otherwise, so the edits change the names that it looks for.
func randomDeviceOfCxx(file *elf.File, text *elf.Section) (edits []Edit) {
	const constructor = "_ZNSt13random_device7_M_init"
	const maxFunctionSize = 1 << 16
	var symbols []elf.Symbol
	if hasText(file.Section(".dynstr"), constructor) {
		symbols, _ = file.DynamicSymbols() // a broken table has no symbol to edit
	} else if hasText(file.Section(".strtab"), constructor) {
		symbols, _ = file.Symbols()
	}
	for _, symbol := range symbols {
		if !strings.HasPrefix(symbol.Name, constructor) || symbol.Value < text.Addr || symbol.Size > maxFunctionSize {
			continue
		}
		code := make([]byte, symbol.Size)
		start := symbol.Value - text.Addr
		n, _ := text.ReadAt(code, int64(start))
		for at := range n {
			if rest := code[at:n]; bytes.HasPrefix(rest, []byte("Genu")) || bytes.HasPrefix(rest, []byte("Auth")) {
				edits = append(edits, Edit{text.Offset + start + uint64(at), []byte("None")})
			}
		}
	}
	return edits
}

func hasText(section *elf.Section, text string) bool {
	if section == nil {
		return false
	}
	data, _ := section.Data() // a broken section has no symbol to edit
	return bytes.Contains(data, []byte(text))
}
