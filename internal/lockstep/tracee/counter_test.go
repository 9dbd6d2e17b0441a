package tracee

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestOnlyAnInstructionThatReadsTheCounterIsEdited(t *testing.T) {
	instructions := bytes.Repeat([]byte{0x48, 0x89, 0xe5, 0xb8, 1, 2, 3, 4}, 40) // mov rbp, rsp; mov eax, a number
	table := make([]byte, 1000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(table)
	shift := []byte{0x48, 0xc1, 0xe2, 0x20}
	for _, c := range []struct {
		what                   string
		before, pattern, after []byte
		isEdited               bool
	}{
		{"rdtsc", instructions, rdtsc, nil, true},
		{"rdtscp", instructions, rdtscp, nil, true},
		{"the first instruction", nil, rdtsc, nil, true},
		{"a short function after a table", slices.Concat(table, instructions[:64]), rdtsc, shift, true},
		{"a part of a number", slices.Concat(instructions, []byte{0xb8}), rdtsc, []byte{0, 0}, false},
		{"a part of a number before a shift", slices.Concat(instructions, []byte{0xb8, 0, 0}), rdtsc, shift, false},
		{"a part of a table", table, rdtsc, table, false},
	} {
		edits := counterInstructions(code{bytes: slices.Concat(c.before, c.pattern, c.after)})
		isEdited := slices.ContainsFunc(edits, func(e Edit) bool { return e.Offset == uint64(len(c.before)) })
		if isEdited != c.isEdited || len(edits) > 1 {
			t.Errorf("%s has got the edits %v", c.what, edits)
		}
	}
}
