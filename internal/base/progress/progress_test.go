package progress

import (
	"strings"
	"testing"
)

func TestOnlyATerminalReplacesTheState(t *testing.T) {
	const erase = "\r\x1b[K"
	long := strings.Repeat("é", 100)
	for terminal, want := range map[bool]string{
		true:  "one" + erase + "found\n" + "two" + erase + strings.Repeat("é", 79) + erase,
		false: "one\nfound\ntwo\n" + long + "\n",
	} {
		var out strings.Builder
		line := Line{Out: &out, Terminal: terminal}
		line.Show("one")
		line.Say("found")
		line.Show("two")
		line.Show(long)
		line.Erase()
		line.Erase()
		if out.String() != want {
			t.Errorf("terminal %t: %q, want %q", terminal, out.String(), want)
		}
	}
}
