package mutants

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

const node = `package main

import "fmt"

type store struct {
	keys int
}

const limit = 3

func (s *store) add(n int, _ ...string) (total int, err error) {
	s.keys += n
	return s.keys, nil
}

func first[T any](list []T) T { return list[0] }

func quiet() {}

func main() {
	s := new(store)
	quiet()
	total, err := s.add(1, "a", "b")
	fmt.Println(total, err, first([]int{4, 5}), limit)
}
`

// changed returns the node with some texts replaced.
func changed(t *testing.T, pairs ...string) map[string]*source {
	t.Helper()
	text := strings.NewReplacer(pairs...).Replace(node)
	if text == node {
		t.Fatal("nothing is replaced")
	}
	s, err := parseSource("node/main.go", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return map[string]*source{"node/main.go": s}
}

func TestOneProgramHasSeveralMutants(t *testing.T) {
	testenv.Slow(t)
	original := changed(t, "limit = 3", "limit = 3 ")
	c := newCombination()
	for _, mutant := range []struct {
		name  string
		files map[string]*source
	}{
		{"double", changed(t, "s.keys += n", "s.keys += 2 * n")},
		{"fails", changed(t, `import "fmt"`, "import (\n\t\"errors\"\n\t\"fmt\"\n)", "s.keys, nil", `0, errors.New("no")`)},
		{"last", changed(t, "return list[0]", "return list[last(len(list))]", "func quiet", "func last(n int) int { return n - 1 }\n\nfunc quiet")},
		{"counts", changed(t, "keys int", "keys int\n\tcalls int", "s.keys += n", "s.calls++\n\ts.keys += n + s.calls")},
	} {
		if !c.add(mutant.name, original, mutant.files) {
			t.Fatalf("%s cannot be added", mutant.name)
		}
	}
	dir := t.TempDir()
	for name, text := range c.sources() {
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(name)), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	program := filepath.Join(dir, "node")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", program, "main.go", "selected_mutant.go")
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s\n%s", err, out, c.sources()["node/main.go"])
	}
	for mutant, want := range map[string]string{
		"double": "2 <nil> 4 3", "fails": "0 no 4 3", "last": "1 <nil> 5 3", "counts": "2 <nil> 4 3",
		"": "1 <nil> 4 3",
	} {
		run := exec.CommandContext(t.Context(), program)
		run.Env = append(os.Environ(), Selector+"="+mutant)
		if out, err := run.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != want {
			t.Errorf("%s prints %s (%v), want %s", mutant, out, err, want)
		}
	}
	unknown := exec.CommandContext(t.Context(), program)
	unknown.Env = append(os.Environ(), Selector+"=other")
	out, err := unknown.CombinedOutput()
	if exited, is := errors.AsType[*exec.ExitError](err); !is || exited.ExitCode() != 64 {
		t.Errorf("with an unknown mutant the program prints %s (%v)", out, err)
	}
}

func TestAChangeThatCannotBeSelectedIsNotCombined(t *testing.T) {
	original := changed(t, "limit = 3", "limit = 3 ")
	for what, files := range map[string]map[string]*source{
		"a constant":         changed(t, "limit = 3", "limit = 4"),
		"a type":             changed(t, "keys int", "keys int64"),
		"another signature":  changed(t, "func quiet()", "func quiet(...int)"),
		"a removed function": changed(t, "func quiet() {}", "", "\tquiet()\n", ""),
	} {
		c := newCombination()
		if c.add("m", original, files) || len(c.mutants) > 0 || len(c.files) > 0 {
			t.Errorf("%s is combined", what)
		}
	}
	c := newCombination()
	helper := func(result string) map[string]*source {
		return changed(t, "func quiet() {}", "func quiet() { _ = helper() }\n\nfunc helper() int { return "+result+" }")
	}
	if !c.add("one", original, helper("1")) || c.add("two", original, helper("2")) || !slices.Equal(c.mutants, []string{"one"}) {
		t.Errorf("two different functions have the same name: %v", c.mutants)
	}
}
