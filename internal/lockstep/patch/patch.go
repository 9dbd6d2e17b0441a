// Package patch finds the places where common runtimes ask the processor for a random number or for its cycle counter.
// Such an instruction makes no system call, and not every machine can trap it, so the supervisor changes these places
// in the memory of a process. No file is changed.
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
	// EntryOffset is the offset of the first instruction in the file.
	EntryOffset uint64
}

// Read examines a file. Go's runtime will read its cycle counter from counterAddress. A file that cannot be parsed
// needs no edits, because it may run nevertheless.
func Read(file io.ReaderAt, counterAddress uint64) Program {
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
		program.Edits = cycleCounterOfGo(text, counterAddress)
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
	chunk := make([]byte, 1<<20)
	for from := 0; ; from += len(chunk) - len(pattern) {
		n, err := text.ReadAt(chunk, int64(from))
		if at := bytes.Index(chunk[:n], pattern); at >= 0 {
			code := binary.LittleEndian.AppendUint64([]byte{0x90, 0x90, 0x48, 0xa1}, counterAddress) // mov rax, [counter]
			return []Edit{{text.Offset + uint64(from+at) - jumpLength, code}}
		}
		if err != nil {
			return nil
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
