package remains

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// A process is killed only if its link points into the directory, whatever the names of its file and of itself are.
func FuzzUsers(f *testing.F) {
	f.Add("/run/r1", "/run/r1/agent", "agent")
	f.Add("/run/r1", "/run/r10/a -> /run/r1/b", "a) Z (b")
	f.Fuzz(func(t *testing.T, dir, target, name string) {
		parseUsers(target, dir) // must not panic
		if strings.Contains(target+name, "\n") {
			return // the output of ls and cat is read line by line
		}
		text := fmt.Sprintf("lrwxrwxrwx 1 root root 0 Jan  2 15:04 /proc/10/exe -> %s\n"+
			"10 (%s) S 1 10 10 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 5 0 0\n"+
			"11 (other) S 1 11 11 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 5 0 0\n", target, name)
		users := parseUsers(text, dir)
		inside := strings.HasPrefix(target+"/", dir+"/")
		if inside != (len(users) > 0) || len(users) > 1 || inside && users[0].pid != 10 {
			t.Errorf("a process that runs %q gives these users of %q: %+v", target, dir, users)
		}
	})
}

// A mount that is not found would be emptied together with the directory, and a wrong one would be unmounted.
func FuzzMounts(f *testing.F) {
	f.Add("/run/r1", "/run/r1/n1/data", true)
	f.Add("/run/a b", "/run/a b/c - d\\040\n", false)
	f.Add("/run/r1", "/run/r10", false)
	f.Add("/run/a\u00a0b", "/run/a\u00a0b/data", false) // the kernel escapes only the spaces of ASCII
	f.Fuzz(func(t *testing.T, dir, at string, layer bool) {
		parseMounts(at, dir) // must not panic
		if !strings.HasPrefix(at, "/") {
			return
		}
		kind := "ext4"
		if layer {
			kind = "fuse.capsize"
		}
		escaped := strings.NewReplacer(" ", `\040`, "\t", `\011`, "\n", `\012`, `\`, `\134`).Replace(at)
		found, other := parseMounts("36 35 98:0 / "+escaped+" rw shared:1 - "+kind+" source rw\n", dir)
		if !layer {
			found, other = other, found
		}
		var want []string
		if strings.HasPrefix(at+"/", dir+"/") {
			want = []string{at}
		}
		if !slices.Equal(found, want) || len(other) > 0 {
			t.Errorf("%s at %q is found in %q as %q and %q", kind, at, dir, found, other)
		}
	})
}

// The names of tables become part of a command, and only those of the run may be deleted.
func FuzzTables(f *testing.F) {
	f.Add("table inet capsize_0102_abc_n1\ntable ip filter\ntable inet capsize_0102_abcd_n1\n", "0102-abc")
	f.Fuzz(func(t *testing.T, text, run string) {
		for _, table := range parseTables(text, run) {
			words := strings.Split(table, " ")
			if len(words) != 3 || words[0] != "table" || !strings.HasPrefix(words[2], "capsize_") || !strings.Contains(text, words[2]) {
				t.Errorf("%q would be deleted", table)
			}
			if len(parseTables(table, run+"x")) > 0 {
				t.Errorf("%q belongs to two runs", table)
			}
		}
	})
}
