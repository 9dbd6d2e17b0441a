package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyTestsThatCanEscapeTheCacheAreListed(t *testing.T) {
	for _, c := range []struct {
		imported, code string
		isListed       bool
	}{
		{"os", `func TestA(t *testing.T) { os.ReadFile("a") }`, false},
		{"os", `var a = sync.OnceValue(func() []byte { return read("a") })`, false},
		{"regexp", `var a = regexp.MustCompile("a")`, false},
		{"os/exec", `func TestA(t *testing.T) {}`, true},
		{"os", `func TestMain(m *testing.M) {}`, true},
		{"os", `func init() {}`, true},
		{"os", `var a, _ = os.ReadFile("a")`, true},
		{"os", `var a = []string{read("a")}`, true},
		{"os", `var a = func() []byte { return nil }()`, true},
	} {
		p := testedPackage{ImportPath: "p", Dir: t.TempDir(), XTestGoFiles: []string{"p_test.go"}, XTestImports: []string{c.imported}}
		if err := os.WriteFile(filepath.Join(p.Dir, "p_test.go"), []byte("package p\n"+c.code), 0o644); err != nil {
			t.Fatal(err)
		}
		list, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		paths, err := untracked(bytes.NewReader(list))
		if err != nil || (len(paths) == 1) != c.isListed {
			t.Errorf("with %s and %s: %q, %v", c.imported, c.code, paths, err)
		}
	}
}
