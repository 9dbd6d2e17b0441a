package files

import (
	"path/filepath"
	"testing"
)

func TestFieldReturnsTheFirstValueOfAWholeName(t *testing.T) {
	text := []byte("TracerPid:\t7\nPid:\t12\nmodel name\t: A: B \nPid:\t13")
	for name, want := range map[string]string{"Pid": "12", "model name": "A: B", "model": "", "State": ""} {
		if got := Field(text, name, ":"); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	if got := ReadField(filepath.Join(t.TempDir(), "missing"), "Pid", ":"); got != "" {
		t.Errorf("a missing file has %q", got)
	}
}
