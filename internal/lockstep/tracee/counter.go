package tracee

import (
	"bytes"

	"golang.org/x/arch/x86/x86asm"
)

// The instructions that read the cycle counter. Their first byte is replaced by that of hlt, which raises SIGSEGV.
var (
	rdtsc  = []byte{0x0f, 0x31}
	rdtscp = []byte{0x0f, 0x01, 0xf9}
)

const halt = 0xf4

// CounterInstruction returns the length of the instruction at the start of some code if that reads the cycle counter,
// or did so before an edit. Otherwise it returns 0. With readsProcessor, it also reads the number of the processor.
func CounterInstruction(code [3]byte) (length int, readsProcessor bool) {
	if code[0] == halt {
		code[0] = rdtsc[0]
	}
	switch {
	case bytes.HasPrefix(code[:], rdtsc):
		return len(rdtsc), false
	case bytes.HasPrefix(code[:], rdtscp):
		return len(rdtscp), true
	}
	return 0, false
}

// counterInstructions returns an edit for each instruction that reads the cycle counter.
func counterInstructions(text code) (edits []Edit) {
	for _, pattern := range [][]byte{rdtsc, rdtscp} {
		for at := 0; ; at++ {
			distance := bytes.Index(text.bytes[at:], pattern)
			if distance < 0 {
				break
			}
			at += distance
			if readsCounter(text.bytes, at) {
				edits = append(edits, Edit{text.offset + uint64(at), []byte{halt}})
			}
		}
	}
	return edits
}

// readsCounter reports whether the bytes of such an instruction are one. Most are parts of other instructions, and some
// are parts of tables, which OpenSSL keeps among its code. A table does not decode for long, so the evidence is a long
// stretch of instructions, or a short one and the shift with which programs join the two halves of the counter.
func readsCounter(code []byte, at int) bool {
	const shortStretch, longStretch, shiftDistance = 48, 256, 24
	shift := []byte{0x48, 0xc1, 0xe2, 0x20} // shl rdx, 32
	if bytes.Contains(code[at:min(at+shiftDistance, len(code))], shift) && beginsInstruction(code, at, shortStretch) {
		return true
	}
	return beginsInstruction(code, at, longStretch)
}

// beginsInstruction decodes a stretch of code before an offset from every place at which its first instruction can
// begin. One of these readings is the true one, so an instruction begins at the offset if all valid ones lead there.
func beginsInstruction(code []byte, offset, stretch int) bool {
	const longestInstruction = 15
	first := max(offset-stretch, 0)
	isReached := make([]bool, offset-first+longestInstruction)
	isReached[0] = true
	for i := 1; i < longestInstruction && first > 0; i++ {
		isReached[i] = true
	}
	for at := first; at < offset; at++ {
		if !isReached[at-first] {
			continue
		}
		length := instructionLength(code[at:])
		if at+length > offset {
			return false
		}
		isReached[at-first+length] = true
	}
	return isReached[offset-first]
}

// instructionLength returns the length of the instruction at the start of some code, or 0 if there is none that a
// compiler would write.
func instructionLength(code []byte) int {
	endOfBranch := []byte{0xf3, 0x0f, 0x1e, 0xfa} // endbr64, which the decoder does not know
	if bytes.HasPrefix(code, endOfBranch) {
		return len(endOfBranch)
	}
	instruction, err := x86asm.Decode(code, 64)
	if err != nil {
		return 0
	}
	switch instruction.Op {
	case 0, x86asm.IN, x86asm.OUT, x86asm.INSB, x86asm.INSD, x86asm.OUTSB, x86asm.OUTSD, x86asm.LRET, x86asm.IRETD,
		x86asm.CLI, x86asm.STI, x86asm.ICEBP, x86asm.XLATB, x86asm.ENTER:
		return 0
	}
	return instruction.Len
}
