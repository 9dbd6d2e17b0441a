package rewrite

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
)

// copyOf writes a module, and returns the copy of its main.go.
func copyOf(t *testing.T, files map[string]string) (*Program, string, error) {
	t.Helper()
	testenv.Slow(t)
	dir, out := t.TempDir(), t.TempDir()
	for name, text := range files {
		if err := writeFile(filepath.Join(dir, name), []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("GOPROXY", "off")
	p, err := Load(t.Context(), dir, ".", t.TempDir(), Listing{Tags: "go1.99"})
	if err == nil {
		_, err = p.Write(out, Options{Simulator: "simulator"})
	}
	for name, text := range files {
		if now, _ := os.ReadFile(filepath.Join(dir, name)); string(now) != text {
			t.Errorf("%s was changed: %s", name, now)
		}
	}
	text, _ := os.ReadFile(filepath.Join(out, "m", "main.go"))
	return p, string(text), err
}

const module = "module m\n\ngo 1.23\n"

func TestOnlyUsesOfPackageVariablesAreReplaced(t *testing.T) {
	source := "\uFEFF//go:build !never\r\n\r\npackage main\r\n\r\nimport \"other\"\r\n\r\nvar x, a = 1, [2]int{}\r\n" +
		"func main() {\r\n_ = struct{ x int }{x: x}\r\n_ = map[int]int{x: len(a)}\r\nx := other.V\r\n_ = x\r\n}"
	_, text, err := copyOf(t, map[string]string{
		"go.mod": module + "replace other => ./other\n", "main.go": source, // Go must add the requirement
		"other/go.mod": "module other\n", "other/other.go": "package other\nvar V int\n",
	})
	if err != nil {
		t.Fatal(err)
	}
	const x = "(*_capsize.CapsizeVar(&x, 3))"
	for _, want := range []string{
		"//go:build go1.23\n", "main.go:1\n//", `import "` + protocol.CopyPrefix + `other"`, "var x, a = 1, [2]int{}", "{x: " + x + "}",
		"{" + x + ": len(a)}", "x := (*_capsize.CapsizeVar(&other.V, 2))\r\n_ = x\r\n", "{ " + x + " = 1 }",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in:\n%s", want, text)
		}
	}
}

func TestAPromotedFieldInALiteralIsNoVariableButAGenericMethodHasItsOwn(t *testing.T) {
	source := `package main

var x int

type inner struct{ x int }

type outer struct{ inner }

func (outer) get[T ~int]() T { return T(x) }

var first = outer{x: x}.get[int]

func main() { _ = outer{x: first()} }
`
	_, text, err := copyOf(t, map[string]string{"go.mod": "module m\n\ngo 1.27.0\n", "main.go": source})
	if err != nil {
		t.Fatal(err)
	}
	const first, x = "(*_capsize.CapsizeVar(&first, 3))", "(*_capsize.CapsizeVar(&x, 5))"
	for _, want := range []string{
		"//go:build go1.27\n", "return T(" + x + ")", first + " = outer{x: " + x + "}.get[int]", "outer{x: " + first + "()}",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in:\n%s", want, text)
		}
	}
}

// Such a file is built if the installed Go is newer than the one that has built the checker. Here the tag
// of copyOf selects it.
func TestAFileForANewerReleaseOfGoIsCopied(t *testing.T) {
	source := "//go:build go1.99\n\npackage main\n\nvar x int\n\nfunc main() { x++ }\n"
	_, text, err := copyOf(t, map[string]string{"go.mod": module, "main.go": source})
	if err != nil || !strings.HasPrefix(text, "//go:build go1.99\n") || !strings.Contains(text, "CapsizeVar(&x, ") {
		t.Errorf("%v:\n%s", err, text)
	}
}

func TestCgoIsNamed(t *testing.T) {
	files := map[string]string{
		"go.mod": module, "main.go": "package main\nfunc main() { f() }\n", "c.go": "package main\nimport \"C\"\nfunc f() {}\n",
	}
	if _, _, err := copyOf(t, files); err == nil || !strings.Contains(err.Error(), "cgo cannot be simulated") {
		t.Errorf("a program that needs cgo: %v", err)
	}
	files["pure.go"] = "//go:build !cgo\n\npackage main\nfunc f() {}\n"
	if p, _, err := copyOf(t, files); err != nil || len(p.Cgo) != 1 {
		t.Errorf("a program that can do without: %v, %v", p, err)
	}
}

func TestMistakesInTheProgramAreNamed(t *testing.T) {
	for source, want := range map[string]string{
		"package library\n":                     "is not a main package",
		"package main\n\nfunc main() { f() }\n": "main.go:3:15: undefined: f",
	} {
		if _, _, err := copyOf(t, map[string]string{"go.mod": module, "main.go": source}); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", source, err, want)
		}
	}
}

func TestLinksToTheRealClockAndRawCallsAreReplaced(t *testing.T) {
	source := `package main

import (
	_ "unsafe"

	"golang.org/x/sys/unix"
)

//go:linkname now runtime.nanotime
func now() int64

//go:linkname random runtime.fastrand
func random() uint32

func main() { unix.RawSyscallNoError(); unix.Syscall() }
`
	_, text, err := copyOf(t, map[string]string{
		"go.mod": module + "replace golang.org/x/sys => ./sys\n", "main.go": source, "sys/go.mod": "module golang.org/x/sys\n",
		"sys/unix/unix.go": "package unix\nfunc RawSyscallNoError() {}\nfunc Syscall() {}\n",
	})
	for _, want := range []string{
		"linkname now runtime.capsizeNanotime\n", "linkname random runtime.fastrand\n",
		"unix.CapsizeSyscallNoError(); unix.Syscall()",
	} {
		if err != nil || !strings.Contains(text, want) {
			t.Errorf("%v; no %q in:\n%s", err, want, text)
		}
	}
}

func TestOnlyTablesThatCannotChangeAreShared(t *testing.T) {
	source := `package main

type number int

func (n *number) add() { *n++ }

var (
	read                                  = [2][1]int{{1}, 1: {2}}
	assigned, counted, sliced, ranged, at = [1]int{1}, [1]int{1}, [1]int{1}, [1]int{1}, [1]int{1}
	called                                = [1]number{1}
	computed                              = [1]int{read[0][0]}
	nested                                = [1][]int{{1}}
	pointed                               = [1]*[1]int{{1}}
	Exported                              = [1]int{1}
)

func main() {
	for _, row := range read {
		(assigned)[read[0][0]-1] = row[0] + computed[0] + nested[0][0] + pointed[0][0] + Exported[0]
	}
	counted[0]++
	clear(sliced[:])
	for ranged[0] = range 2 {
	}
	_ = &at[0]
	called[0].add()
}
`
	_, text, err := copyOf(t, map[string]string{"go.mod": module, "main.go": source})
	if err != nil {
		t.Fatal(err)
	}
	for name := range strings.FieldsSeq("read assigned counted sliced ranged at called computed nested pointed Exported") {
		if isShared := !strings.Contains(text, "CapsizeVar(&"+name+","); isShared != (name == "read") {
			t.Errorf("%s is shared: %v", name, isShared)
		}
	}
}
