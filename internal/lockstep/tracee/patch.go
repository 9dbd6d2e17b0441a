package tracee

// This file finds the places where a program reads the processor's cycle counter, and where common runtimes ask the
// processor for a random number. Such an instruction makes no system call, and a trap for it is slow or missing, so the
// supervisor changes these places in the memory of a process. It also finds where Go makes its system calls. No file is
// changed.

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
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
	// IsOwn is true if a Go program is known to read the counter only in its runtime, which saves a search of its code.
	IsOwn bool
}

// ReadProgram examines the contents of a file. A file that cannot be parsed needs no edits, because it may run
// nevertheless.
func ReadProgram(contents []byte, targets Targets) Program {
	parsed, err := elf.NewFile(bytes.NewReader(contents))
	if err != nil {
		return Program{}
	}
	text := sectionOf(parsed, contents, ".text")
	if text.bytes == nil {
		return Program{}
	}
	isGo := parsed.Section(".go.buildinfo") != nil
	program := Program{IsGo: isGo, EntryOffset: parsed.Entry - text.address + text.offset}
	if !program.IsGo || !targets.IsOwn {
		program.Edits = counterInstructions(text)
	}
	if program.IsGo {
		program.Edits = append(program.Edits, cycleCounterOfGo(text, targets.Counter)...)
		program.SystemCallEdits = systemCallOfGo(text, targets.SystemCall)
	} else {
		program.Edits = append(program.Edits, randomDeviceOfCxx(parsed, contents, text)...)
	}
	return program
}

// code is a section of a file, which has it at an offset and maps it to an address.
type code struct {
	bytes           []byte
	offset, address uint64
}

// sectionOf returns a section without copying it. It has no bytes if the file lacks them.
func sectionOf(file *elf.File, contents []byte, name string) code {
	section := file.Section(name)
	size := uint64(len(contents))
	if section == nil || section.Type == elf.SHT_NOBITS || section.Offset > size || section.Size > size-section.Offset {
		return code{}
	}
	return code{contents[section.Offset:][:section.Size], section.Offset, section.Addr}
}

// cycleCounterOfGo edits runtime.cputicks, with which Go before 1.22 seeds the order of select statements and maps.
// It reads the counter without a stop then.
func cycleCounterOfGo(text code, counterAddress uint64) []Edit {
	// A jump to the code for older processors precedes the pattern.
	const jumpLength = 2
	pattern := []byte{0x0f, 0x01, 0xf9, 0x48, 0xc1, 0xe2, 0x20, 0x48, 0x01, 0xd0} // rdtscp; shl rdx, 32; add rax, rdx
	at, ok := text.find(pattern)
	if !ok {
		return nil
	}
	load := binary.LittleEndian.AppendUint64([]byte{0x90, 0x90, 0x48, 0xa1}, counterAddress) // mov rax, [counter]
	return []Edit{{at - jumpLength, load}}
}

// systemCallOfGo edits Syscall6, through which all packages but the runtime make their system calls.
func systemCallOfGo(text code, function uint64) []Edit {
	// mov r10, rsi; mov rdx, rdi; mov rsi, rcx; mov rdi, rbx; syscall
	at, ok := text.find([]byte{0x49, 0x89, 0xf2, 0x48, 0x89, 0xfa, 0x48, 0x89, 0xce, 0x48, 0x89, 0xdf, 0x0f, 0x05})
	if !ok {
		return nil
	}
	load := binary.LittleEndian.AppendUint64([]byte{0x49, 0xbb}, function) // mov r11, function
	return []Edit{{at, append(load, 0x41, 0xff, 0xd3, 0x90)}}              // call r11; nop
}

// find returns the offset in the file of the first place that has a pattern.
func (c code) find(pattern []byte) (offset uint64, ok bool) {
	at := bytes.Index(c.bytes, pattern)
	return c.offset + uint64(at), at >= 0
}

// randomDeviceOfCxx edits the constructor of std::random_device in libstdc++. It uses rdseed or rdrand if cpuid names
// Intel or AMD as the vendor, and asks the kernel otherwise, so the edits change the names that it looks for.
func randomDeviceOfCxx(file *elf.File, contents []byte, text code) (edits []Edit) {
	const constructor = "_ZNSt13random_device7_M_init"
	hasConstructor := func(names string) bool {
		return bytes.Contains(sectionOf(file, contents, names).bytes, []byte(constructor))
	}
	var symbols []elf.Symbol
	if hasConstructor(".dynstr") {
		symbols, _ = file.DynamicSymbols() // a broken table has no symbol to edit
	} else if hasConstructor(".strtab") {
		symbols, _ = file.Symbols()
	}
	for _, symbol := range symbols {
		start := symbol.Value - text.address
		if !strings.HasPrefix(symbol.Name, constructor) || start > uint64(len(text.bytes)) {
			continue
		}
		function := text.bytes[start:]
		function = function[:min(symbol.Size, uint64(len(function)))]
		for at := range function {
			if rest := function[at:]; bytes.HasPrefix(rest, []byte("Genu")) || bytes.HasPrefix(rest, []byte("Auth")) {
				edits = append(edits, Edit{text.offset + start + uint64(at), []byte("None")})
			}
		}
	}
	return edits
}
