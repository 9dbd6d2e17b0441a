package logfile

import (
	"slices"
	"strings"
	"syscall"
	"testing"
)

func TestALineIsShownAsInATerminal(t *testing.T) {
	for line, want := range map[string][]string{
		"term 3":                              {"term 3"},
		"\uFEFFterm \x1b[1;38:5:36m3\x1b[m\r": {"term 3"},
		"\x1b]8;;file:///a.py\x1b\\term\x1b]8;;\x1b\\": {"term"},
		"40%\r\x1b[Kterm 3":                            {"40%", "term 3"},
		"40%\x1b[2K\x1b[1Gterm 3":                      {"40%", "term 3"},
		"digest \x80":                                  {`digest \x80`},
		"digest \x81":                                  {`digest \x81`},
	} {
		if got := slices.Collect(Shown(line)); !slices.Equal(got, want) {
			t.Errorf("%q is shown as %q, want %q", line, got, want)
		}
	}
}

// disk is a file that takes nothing while it is full.
type disk struct {
	text   []byte
	isFull bool
}

func (d *disk) Write(p []byte) (int, error) {
	if d.isFull {
		return 0, syscall.ENOSPC
	}
	d.text = append(d.text, p...)
	return len(p), nil
}

func TestLinesThatTheFileDidNotTakeLeaveAGap(t *testing.T) {
	for _, c := range []struct {
		fullAt           []int
		isLost, isMarked bool
	}{{nil, false, false}, {[]int{1}, true, true}, {[]int{1, 2}, true, false}} {
		var file disk
		w, _ := New(&file, 0, nil) // Only a rule can be wrong.
		for i := range 3 {
			file.isFull = slices.Contains(c.fullAt, i)
			_, _ = w.Write([]byte("a line\n")) // It never fails.
		}
		cut := w.Finish()
		isMarked := slices.ContainsFunc(strings.Split(string(file.text), "\n"), func(line string) bool { return Gap(line) != "" })
		if cut.Lost != c.isLost || isMarked != c.isMarked {
			t.Errorf("full at %v: %+v:\n%s", c.fullAt, cut, file.text)
		}
	}
}
