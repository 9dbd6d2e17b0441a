package procstat

import (
	"errors"
	"os"
	"runtime"
	"strings"
	"testing"
)

const whole = "42 (a) b) S 1 40 39 0 -1 4194560 1 0 0 0 0 0 0 0 20 0 1 0 12345 0 0"

func TestParseStat(t *testing.T) {
	s, err := Parse(whole)
	if want := (Stat{Pid: 42, Name: "a) b", State: 'S', Parent: 1, Group: 40, Session: 39, Start: 12345}); err != nil || s != want || s.Ended() {
		t.Errorf("%+v, %v", s, err)
	}
	if s, err := Parse(strings.Replace(whole, "S 1 40 39 0", "Z 1 40 39 34816", 1)); err != nil || !s.Ended() || !s.HasTerminal {
		t.Errorf("a zombie with a terminal: %+v, %v", s, err)
	}
	for _, text := range []string{
		"", "42 (a", "42 (a) S 1 2", "x" + whole, strings.Replace(whole, "12345", "-1", 1), strings.Replace(whole, "40", "x", 1),
	} {
		if s, err := Parse(text); err == nil {
			t.Errorf("%q: %+v", text, s)
		}
	}
}

func TestReadFindsThisProcessAndNoMissingOne(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has /proc/PID/stat")
	}
	if s, err := Read(os.Getpid()); err != nil || s.Pid != os.Getpid() || s.Parent != os.Getppid() {
		t.Errorf("%+v, %v", s, err)
	}
	if _, err := Read(0); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("process 0: %v", err)
	}
}

// A process chooses its own name, so no name may change the other fields.
func FuzzParseStat(f *testing.F) {
	for _, seed := range []string{whole, "42 (a", ")", "", "a b) "} {
		f.Add(seed)
	}
	want, _ := Parse(whole)
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = Parse(text) // must not panic
		want.Name = text
		if s, err := Parse(strings.Replace(whole, "a) b", text, 1)); err != nil || s != want {
			t.Errorf("with the name %q: %+v, %v", text, s, err)
		}
	})
}
