package self

import (
	"os"
	"slices"
	"testing"
)

func TestTheFirstArgumentNamesTheProgram(t *testing.T) {
	defer func(args []string) { os.Args = args }(os.Args)
	file, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		line  []string
		name  string
		args  []string
		again []string
	}{
		{[]string{"checker"}, "", nil, []string{file, "disk"}},
		{[]string{"checker", "run", "capsize:agent"}, "", []string{"run", "capsize:agent"}, []string{file, "disk"}},
		{[]string{"agent", Argument("agent"), "--version"}, "agent", []string{"--version"}, []string{file, "capsize:agent", "disk"}},
	} {
		os.Args = c.line
		name, args := Program()
		if name != c.name || !slices.Equal(args, c.args) {
			t.Errorf("%q is the program %q with the arguments %q", c.line, name, args)
		}
		if again, err := Argv("disk"); err != nil || !slices.Equal(again, c.again) {
			t.Errorf("%q starts itself again by %q (%v), want %q", c.line, again, err, c.again)
		}
	}
}
