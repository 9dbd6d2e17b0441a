package crashes

import "slices"

// Tail keeps the last [MaxOutputBytes] of the lines that a process prints. The zero value is empty.
type Tail struct {
	lines []string
	bytes int
	isCut bool
}

// Add appends a line.
func (t *Tail) Add(line string) {
	t.lines = append(t.lines, line)
	t.bytes += len(line) + 1
	for t.bytes > MaxOutputBytes && len(t.lines) > 1 {
		t.bytes -= len(t.lines[0]) + 1
		t.lines = t.lines[1:]
		t.isCut = true
	}
}

// Lines returns a copy of the lines, which begins with [CutMark] if earlier ones were dropped.
func (t *Tail) Lines() []string {
	if t.isCut {
		return slices.Concat([]string{CutMark}, t.lines)
	}
	return slices.Clone(t.lines)
}
