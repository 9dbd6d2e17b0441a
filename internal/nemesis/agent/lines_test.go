package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLinesAreReadOnceAndComplete(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	long := strings.Repeat("x", maxLines)
	write := func(text string) {
		t.Helper()
		file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := file.WriteString(text); err != nil {
			t.Fatal(err)
		}
		if err := file.Close(); err != nil {
			t.Fatal(err)
		}
	}
	write("before\n")
	reply, err := readLines(path, -1)
	if err != nil || len(reply.Lines) > 0 {
		t.Fatalf("%+v, %v", reply, err)
	}
	for _, c := range []struct {
		write string
		want  []string
	}{
		{"election won\nno ", []string{"election won"}},
		{"", nil},
		{"leader\n\n", []string{"no leader", ""}},
		{long + "y\n", []string{long}},
		{"", []string{"y"}},
	} {
		write(c.write)
		if reply, err = readLines(path, reply.Next); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(c.want, reply.Lines); diff != "" {
			t.Errorf("after %.20q (-want +got)\n%.200s", c.write, diff)
		}
	}
	if _, err := readLines(path+"-2", 0); err == nil {
		t.Error("a log that does not exist has lines")
	}
}
