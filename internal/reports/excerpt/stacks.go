package excerpt

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Stack is the stack of goroutines or threads that wait in the same place.
type Stack struct {
	Count int
	Text  string // of the first of them
}

var (
	dumpStart  = lazy.Compile(`^(SIGQUIT: quit$|Full thread dump )`) // of Go and Java
	stackStart = lazy.Compile(`^(goroutine \d+ |")`)
	// stackNoise matches the frames of Go's runtime, and the arguments and addresses that differ between equal stacks.
	stackNoise = lazy.Compile(`(?m)^(created by )?(internal/)?(runtime|sync\.runtime_)\S*.*\n\t.*\n?|` +
		`\([^()\n]*\)$| (\+|[fs]p=|pc=|[gm]p=)0x\w+| m=\w+| in goroutine \d+`)
	awaitsLock = lazy.Compile(`^.*(\[sync\.(RW)?Mutex|waiting for monitor entry)`)
)

// dumpAt returns the offset of the last dump of stacks near the end of a log, or else the size of the log.
func (f *File) dumpAt() int64 {
	const room = 2 << 20 // bytes
	at := f.size
	for line := range f.from(f.lineAfter(max(0, f.size-room)), room) {
		if dumpStart.Match(line.text) {
			at = line.at
		}
	}
	return at
}

// Stacks returns the last dump of stacks of a log. Those that wait for a lock come first.
func (f *File) Stacks() (stacks []Stack) {
	dump := lists.Join(f.before(f.size, f.size-f.dumpAt()), "\n", func(line Line) string { return line.Text })
	known := make(map[string]int)
	for text := range strings.SplitSeq(dump, "\n\n") {
		if strings.HasPrefix(text, "goroutine ") {
			text = strings.TrimSpace(stackNoise.ReplaceAllString(text, ""))
		}
		_, frames, _ := strings.Cut(text, "\n")
		if at, is := known[frames]; is {
			stacks[at].Count++
		} else if stackStart.MatchString(text) && strings.Contains(frames, "\n\t") {
			known[frames] = len(stacks)
			stacks = append(stacks, Stack{1, text})
		}
	}
	slices.SortStableFunc(stacks, func(a, b Stack) int {
		return lists.TrueFirst(awaitsLock.MatchString(a.Text), awaitsLock.MatchString(b.Text))
	})
	return stacks
}
