package deploy

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func TestTheProgressLineShowsTheLeader(t *testing.T) {
	for want, now := range map[string]Snapshot{
		"  no leader  ":         {},
		"  leader n2, term 7  ": {leader: "n2", term: 7},
		"  leader unknown  ":    {leaderUnreported: true},
	} {
		if line := now.String(); !strings.Contains(line, want) {
			t.Errorf("%q, want %q", line, want)
		}
	}
}

func TestTheProgressLineFitsTheTerminal(t *testing.T) {
	now := Snapshot{
		elapsed: 29 * time.Second, limit: 30 * time.Second, perSecond: 1000, leader: "n3", term: 12,
		faults: []string{"partition n1 | n2 n3 n4 n5", "kill n4 (leader)"},
	}
	for _, width := range []int{1, 20, 80, 100, 300} {
		line := now.Fit(width)
		if characters := utf8.RuneCountInString(line); characters > width {
			t.Errorf("%d characters on a terminal of %d: %q", characters, width, line)
		}
		if width >= 80 && !strings.Contains(line, "leader n3  partition") && !strings.Contains(line, "term 12  partition") {
			t.Errorf("%d columns: want leader and fault: %q", width, line)
		}
		if width == 300 && line != "29/30s  1000 ops/s  leader n3, term 12  "+strings.Join(now.faults, ", ") {
			t.Errorf("a wide terminal lacks a part: %q", line)
		}
	}
}

func TestTheNameOfALeaderCannotControlTheTerminal(t *testing.T) {
	if line := (Snapshot{leader: "\x1b]0;title\a"}).Fit(100); strings.ContainsAny(line, "\x1b\a") {
		t.Errorf("the line is %q", line)
	}
}
