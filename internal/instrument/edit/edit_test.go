package edit

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

const release = `package main

type entry struct{ index, term int }

type server struct {
	last    int
	entries []entry
}

func (s *server) lastIndex() int { return s.last }
func (s *server) setLast(to int) { s.last = to }
func (s *server) cut(from int)   { s.entries = s.entries[:from] }

func (s *server) receive(sent []entry) {
	count := len(sent)
	for _, e := range sent {
		own := s.entries[e.index]
		if own.term != e.term {
			s.cut(e.index)
			break
		}
	}
	s.setLast(count)
}

func (s *server) reset() {
	s.setLast(0)
}

func main() {
	s := &server{entries: []entry{{0, 1}}}
	s.receive([]entry{{0, 2}})
	s.reset()
	println("ended")
}
`

const hookSource = `package hooks

func (s *server) capsizeCuts(sent, own int) { println("cuts", s.lastIndex(), sent, own) }

func (s *server) capsizeSets(to int) { println("sets", s.entries[0].index, to) }
`

var (
	cuts = Hook{Check: "cuts", Note: "%v", Edits: []Edit{Before("a.go", "s.cut(", "s.capsizeCuts(e.term, own.term)")}}
	sets = Hook{
		Check: "sets", Note: "%v", Edits: []Edit{After("a.go", "s.setLast(", "s.capsizeSets("+Argument+")").In("receive")},
	}
)

func writeDir(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// standardLibrary declares what the guard uses, because reading the real packages would take seconds.
type standardLibrary struct{}

func (standardLibrary) Import(path string) (*types.Package, error) {
	files := token.NewFileSet()
	text := "package " + path + "; var Stderr int; func Sprintf(string, ...any) string; func Write(int, []byte) (int, error)"
	file, _ := parser.ParseFile(files, "", text, 0)
	return new(types.Config).Check(path, files, []*ast.File{file}, nil)
}

// hook returns the files of a changed copy of the release with hooks, and the lost checks. A type check replaces the
// compiler.
func hook(t *testing.T, changed map[string]string, hooks ...Hook) (patched map[string]string, lost []string) {
	t.Helper()
	library := Library{
		Dir: writeDir(t, changed), Release: writeDir(t, map[string]string{"a.go": release}),
		Sources: map[string]string{"capsize.test.go": hookSource}, Hooks: hooks,
	}
	losses, err := Build([]Library{library}, func(patch Patch) error {
		patched = maps.Clone(changed)
		for path, f := range patch.Files {
			patched[filepath.Base(path)] = string(f.Patched())
		}
		files := token.NewFileSet()
		var parsed []*ast.File
		var problems []error
		for name, text := range patched {
			file, err := parser.ParseFile(files, name, text, 0)
			parsed = append(parsed, file)
			problems = append(problems, err)
		}
		config := types.Config{Importer: standardLibrary{}, Error: func(err error) { problems = append(problems, err) }}
		_, _ = config.Check("main", files, parsed, nil)
		return errors.Join(problems...)
	})
	if err != nil {
		t.Fatal(err)
	}
	return patched, lists.Map(losses, func(l Loss) string { return l.Check })
}

// decoration matches what surrounds the code of an edit.
var decoration = regexp.MustCompile(`/\*line .*?\*/|func\(\) \{ defer capsizeRecover\(.*?\); | \}\(\)`)

func changedBy(pairs ...string) map[string]string {
	changed := strings.NewReplacer(pairs...).Replace(release)
	first, second, hasTwo := strings.Cut(changed, "// b.go")
	if !hasTwo {
		return map[string]string{"a.go": changed}
	}
	return map[string]string{"a.go": first, "b.go": "package main\n" + second}
}

const loop = `	for _, e := range sent {
		own := s.entries[e.index]
		if own.term != e.term {
			s.cut(e.index)
			break
		}
	}
`

func TestHooksFollowARefactoring(t *testing.T) {
	const unchanged, reset = "s.capsizeCuts(e.term, own.term); s.cut(e.index)", "func (s *server) reset"
	for name, c := range map[string]struct {
		changes []string
		want    []string
	}{
		"no change": {nil, []string{unchanged, "s.setLast(count); s.capsizeSets(count)", "\ts.setLast(0)\n"}},
		"line ends": {[]string{"\n", "\r\n"}, []string{unchanged}},
		"renamed locals": {
			[]string{"own", "stored", "count", "n"},
			[]string{"s.capsizeCuts(e.term, stored.term)", "s.capsizeSets(n)"},
		},
		"swapped locals": {
			[]string{"_, e :=", "_, own :=", "own :=", "e :=", "own.term != e.term", "e.term != own.term", "e.index", "own.index"},
			[]string{"s.capsizeCuts(own.term, e.term)"},
		},
		"renamed functions, types and fields": {
			[]string{
				"lastIndex", "end", "cut(", "truncate(", "receive", "handle", "setLast", "moveTo", "server", "node",
				"term", "epoch", "entries", "log",
			},
			[]string{"s.capsizeCuts(e.epoch, own.epoch); s.truncate(", "s.end(), sent", "(s *node) capsizeSets", "s.log[0]"},
		},
		"another order": {
			[]string{"	s.setLast(count)\n", "", "len(sent)\n", "len(sent)\n	s.setLast(count)\n"},
			[]string{unchanged, "s.setLast(count); s.capsizeSets(count)\n\tfor"},
		},
		"a loop in a function of another file": {
			[]string{loop, "	s.repair(sent)\n", reset, "// b.go\nfunc (n *server) repair(all []entry) {\n" +
				strings.NewReplacer("s.", "n.", "sent", "all", "own", "mine").Replace(loop) + "}\n" + reset},
			[]string{"n.capsizeCuts(e.term, mine.term); n.cut("},
		},
		"a function that gets only fields": {
			[]string{
				"s.cut(e.index)", "s.drop(e.index, e.term, &own)",
				reset, "func (s *server) drop(i, t int, o *entry) { s.last = 0; s.cut(i) }\n" + reset,
			},
			[]string{"s.capsizeCuts(t, o.term); s.cut(i)"},
		},
		"a generic method": {
			[]string{
				"s.cut(e.index)", "s.drop[int](e.index, e.term, &own)",
				reset, "func (n *server) drop[T ~int](i int, t int, o *entry, _ ...T) { n.last = 0; n.cut(i) }\n" + reset,
			},
			[]string{"n.capsizeCuts(t, o.term); n.cut(i)"},
		},
		"a method that has become generic": {
			[]string{"cut(from int)", "cut[T ~int](from T)", "s.cut(", "s.cut[int](", "setLast(to int) { s.last = to", "setLast[T ~int](to T) { s.last = int(to)"},
			[]string{"s.capsizeCuts(e.term, own.term); s.cut[int](e.index)", "s.setLast(count); s.capsizeSets(count)"},
		},
		"a promoted field in a literal": {
			[]string{"	entries []entry\n}", "	store\n}\n\ntype store struct{ log []entry }", "s.entries", "s.log", "{entries:", "{log:"},
			[]string{unchanged, "s.log[0].index", "&server{log: "},
		},
		"a function that lacks the variables": {
			[]string{"s.cut(e.index)", "s.drop(e.index)", reset, "func (s *server) drop(i int) { s.cut(i) }\n" + reset},
			[]string{"s.capsizeCuts(e.term, own.term); s.drop(e.index)"},
		},
		"a function that other code calls too": {
			[]string{"s.setLast(", "s.finish(", reset, "func (s *server) finish(i int) { s.setLast(i) }\n" + reset},
			[]string{"s.finish(count); s.capsizeSets(count)", "{ s.setLast(i) }"},
		},
		"a copied statement": {
			[]string{"	count := len(sent)\n", "	count := len(sent)\n	if count == 0 {\n		s.setLast(count)\n		return\n	}\n"},
			[]string{"s.capsizeSets(count)\n\t\treturn", "s.capsizeSets(count)\n}"},
		},
	} {
		patched, lost := hook(t, changedBy(c.changes...), cuts, sets)
		text := decoration.ReplaceAllString(strings.Join(slices.Collect(maps.Values(patched)), "\n"), "")
		for _, want := range c.want {
			if len(lost) > 0 || !strings.Contains(text, want) {
				t.Errorf("%s: %q are lost, or this lacks %q:\n%s", name, lost, want, text)
			}
		}
	}
}

func TestHooksFollowAFieldIntoASubStruct(t *testing.T) {
	const fields, literal = "	last    int\n	entries []entry\n}", "&server{entries: []entry{{0, 1}}}"
	for name, c := range map[string]struct{ fields, selector string }{
		"a named struct":       {"last int; disk store }; type store struct{ entries []entry }", "disk.entries"},
		"a pointer":            {"last int; disk *store }; type store struct{ entries []entry }", "disk.entries"},
		"a struct of no name":  {"last int; disk struct{ size int; entries []entry } }", "disk.entries"},
		"a new name too":       {"last int; disk store }; type store struct{ spare, log []entry }", "disk.log"},
		"an embedded struct":   {"last int; store }; type store struct{ log []entry }", "log"},
		"a struct in a struct": {"last int; a outer }; type outer struct{ b store }; type store struct{ entries []entry }", "a.b.entries"},
		// Either of these could have the entries, so the hook must not guess.
		"two structs of one type": {"last int; disk, cache store }; type store struct{ entries []entry }", "disk.entries"},
	} {
		inPlace := Hook{Check: "in place", Note: "%v", Edits: []Edit{Before("a.go", "s.entries[:from]", "println(len(s.entries))")}}
		changed := changedBy(fields, c.fields, literal, "&server{}", "s.entries", "s."+c.selector)
		patched, lost := hook(t, changed, cuts, sets, inPlace)
		if strings.Contains(c.fields, "cache") {
			if !slices.Contains(lost, "sets") {
				t.Errorf("%s: only %q are lost", name, lost)
			}
			continue
		}
		isFollowed := strings.Contains(patched["capsize.test.go"], "s."+c.selector+"[0]") &&
			strings.Contains(patched["a.go"], "println(len(s."+c.selector+"))")
		if len(lost) > 0 || !isFollowed {
			t.Errorf("%s: %q are lost in:\n%s\n%s", name, lost, patched["a.go"], patched["capsize.test.go"])
		}
	}
}

func TestAHookWithoutAClearPlaceIsLostAlone(t *testing.T) {
	const reset = "func (s *server) reset"
	for name, changes := range map[string][]string{
		"the statement is gone":          {"s.cut(e.index)", ""},
		"it calls something else":        {"s.cut(e.index)", "s.setLast(e.index)"},
		"a variable is gone":             {"own := s.entries[e.index]", "", "own.term", "s.entries[e.index].term"},
		"a function of the hook is gone": {"func (s *server) lastIndex() int { return s.last }", ""},
		"a variable has another type":    {"index, term int", "index int; term uint"},
		"the state changes first": {
			"s.cut(e.index)", "s.drop(e.index)", reset, "func (s *server) drop(i int) { s.last = 0; s.cut(i) }\n" + reset,
		},
	} {
		patched, lost := hook(t, changedBy(changes...), cuts, sets)
		if !slices.Equal(lost, []string{"cuts"}) || !strings.Contains(patched["a.go"], "capsizeSets") {
			t.Errorf("%s: %q are lost in:\n%s", name, lost, patched["a.go"])
		}
	}
}

func TestADeferredHookMovesOnlyIntoAFunctionThatEndsTheWork(t *testing.T) {
	const reset = "func (s *server) reset"
	deferred := Hook{Check: "deferred", Note: "%v", Edits: []Edit{
		Before("a.go", "s.cut(", "s.capsizeSets(0)").In("receive").Deferred(),
	}}
	helper := "func (s *server) repair(sent []entry, count int) {\n" + loop
	_, lost := hook(t, changedBy(loop, "s.repair(sent, count)\n", reset, helper+"}\n"+reset), deferred)
	if len(lost) == 0 {
		t.Error("the hook runs before the last index is set")
	}
	const last = "	s.setLast(count)\n"
	_, lost = hook(t, changedBy(loop+last, "s.repair(sent, count)\n", reset, helper+last+"}\n"+reset), deferred)
	if len(lost) > 0 {
		t.Error("the hook is lost")
	}
}

func TestAGuardDoesNotRenameTheGoroutinesOfAnUnchangedFunction(t *testing.T) {
	for later, isGuarded := range map[string]bool{"func() { go s.reset() }()": false, "func() { s.reset() }()": true} {
		library := Library{Dir: writeDir(t, changedBy("s.setLast(count)", later)), Hooks: []Hook{cuts}}
		_, _ = Build([]Library{library}, func(patch Patch) error {
			text := string(patch.Files[filepath.Join(library.Dir, "a.go")].Patched())
			if strings.Contains(text, "capsizeRecover") != isGuarded {
				t.Errorf("before %s:\n%s", later, text)
			}
			return nil
		})
	}
}

func TestAnErrorLosesOnlyItsHookAndThoseThatNeedIt(t *testing.T) {
	wrong := Hook{Check: "wrong", Note: "%v", Edits: []Edit{Before("a.go", "s.cut(", "s.capsizeSets(e)")}}
	needing := sets
	needing.Needs = []string{"wrong"}
	if _, lost := hook(t, changedBy(), cuts, wrong, needing); !slices.Equal(lost, []string{"wrong", "sets"}) {
		t.Errorf("%q are lost", lost)
	}
}

func TestAHookThatPanicsReportsItselfAndTheProgramGoesOn(t *testing.T) {
	testenv.Slow(t)
	patched, _ := hook(t, changedBy(), cuts, sets)
	patched["go.mod"] = "module example.org/m\n\ngo 1.21\n"
	run := exec.Command("go", "run", ".")
	run.Dir = writeDir(t, patched)
	output, err := run.CombinedOutput()
	lines := strings.Split(strings.TrimSpace(string(output)), "\n")
	if err != nil || len(lines) != 3 || lines[0] != "cuts 0 2 1" || lines[2] != "ended" {
		t.Fatalf("%v: %s", err, output)
	}
	// The hook reads the first entry, which was cut.
	if loss, found := loglines.ReadHookFailure(lines[1]); !found || loss.Check != "sets" || !strings.Contains(loss.Note, "range") {
		t.Errorf("%q gives %+v", lines[1], loss)
	}
	if loss, found := loglines.ReadHookFailure(lines[0]); found {
		t.Errorf("%q gives %+v", lines[0], loss)
	}
}

func TestAnExactHookIsLostWithAnyOfItsPlaces(t *testing.T) {
	const (
		first  = "\tif s.last > 1 {\n\t\ts.cut(1)\n\t}\n"
		second = "\tif s.last > 2 {\n\t\ts.cut(1)\n\t}\n"
	)
	withCalls := func(calls string) string {
		return writeDir(t, map[string]string{"a.go": release + "func (s *server) trim() {\n" + calls + "}\n"})
	}
	for _, c := range []struct {
		calls           string
		isExact, isLost bool
	}{{first + second, true, false}, {first, true, true}, {first, false, false}} {
		trims := Hook{Check: "trims", Note: "%v", IsExact: c.isExact, Edits: []Edit{Before("a.go", "s.cut(1", "println()").In("trim")}}
		library := Library{Dir: withCalls(c.calls), Release: withCalls(first + second), Hooks: []Hook{trims}}
		losses, err := Build([]Library{library}, func(Patch) error { return nil })
		if err != nil || (len(losses) > 0) != c.isLost {
			t.Errorf("%+v: the losses are %v: %v", c, losses, err)
		}
	}
}
