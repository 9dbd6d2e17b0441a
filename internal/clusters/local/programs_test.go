package local

import (
	"debug/elf"
	"os"
	"path/filepath"
	"testing"
)

func TestHostsShareOnlyAnUnchangedCopyOfACompiledProgram(t *testing.T) {
	const program = elf.ELFMAG + " program"
	for name, c := range map[string]struct {
		content string
		change  func(original, first string) error
		shared  bool
	}{
		"a program":      {content: program, shared: true},
		"a script":       {content: "#!/bin/sh"},
		"a new build":    {content: program, change: func(original, _ string) error { return os.Truncate(original, 6) }},
		"a damaged copy": {content: program, change: func(_, first string) error { return os.Truncate(first, 6) }},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			original, first, second := filepath.Join(dir, "o"), filepath.Join(dir, "n1/p"), filepath.Join(dir, "n2/p")
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			stat := func(path string) os.FileInfo {
				info, err := os.Stat(path)
				must(err)
				return info
			}
			all := copies{latest: make(map[string]programCopy)}
			must(os.WriteFile(original, []byte(c.content), 0o755))
			must(all.put(t.Context(), original, first, 0o755))
			if c.change != nil {
				must(c.change(original, first))
			}
			must(all.put(t.Context(), original, second, 0o755))
			if got := os.SameFile(stat(first), stat(second)); got != c.shared {
				t.Errorf("the hosts share the file: %t", got)
			}
			if os.SameFile(stat(original), stat(second)) || stat(original).Size() != stat(second).Size() {
				t.Error("the second host has no copy of the original")
			}
		})
	}
}
