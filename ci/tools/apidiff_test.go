// Package tools pins the versions of the linters. It also has the part of the tests of ci/compat that needs apidiff, so
// that Capsize's own go.mod need not require that library.
package tools

import (
	"errors"
	"flag"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/txtar"
)

var update = flag.Bool("update", false, "make the present API the baseline")

const baseline = "../compat/testdata/api.txt"

func TestTheAPIIsCompatibleWithTheBaseline(t *testing.T) {
	present := load(t, "../..", "./...")
	if *update {
		must(t, os.WriteFile(baseline, encode(present), 0o644))
	}
	data, err := os.ReadFile(baseline)
	must(t, err)
	released := decode(t, followMoves(data, present), "../..")
	if *update {
		// The changes in the other direction are what the baseline has lost.
		for _, change := range incompatible(load(t, "../..", "./..."), decode(t, data, "../..")) {
			t.Errorf("the baseline is incomplete: %s", change)
		}
	}
	if len(released) < 100 {
		t.Errorf("the baseline has only %d packages", len(released))
	}
	for _, change := range incompatible(released, present) {
		t.Error(change)
	}
}

func TestOnlyIncompatibleChangesAreReported(t *testing.T) {
	released := map[string]string{
		"a/a.go":          "package a; const C = 1; type T struct{ N int }; type I interface{ M() }; func F() {}",
		"b/b.go":          `package b; import "example.org/m/a"; func G(a.T) {}`,
		"internal/c/c.go": "package c; func H() {}",
		"internal/e/e.go": "package e; type V int",
		"f/f.go":          `package f; import "example.org/m/internal/e"; var W e.V`,
		"cmd/d/d.go":      "package main; func K() {}; func main() {}",
		"g/g.go":          `package g; import "example.org/m/g/h"; type S = h.S`,
		"g/h/h.go":        "package h; type S struct{ N int }",
	}
	a := func(from, to string) string { return strings.Replace(released["a/a.go"], from, to, 1) }
	moved := a("const C = 1; type T struct{ N int }", `import "example.org/m/internal/c"; const C = 1; type T = c.U`)
	data := encode(load(t, module(t, released), "./..."))
	for name, c := range map[string]struct {
		files map[string]string
		want  string
	}{
		"additions, and removals that nobody can import": {map[string]string{
			"a/a.go": a("N int", "N, O int") + "; func New() {}", "internal/c/c.go": "", "cmd/d/d.go": "",
		}, ""},
		"a renamed type with an alias": {map[string]string{"a/a.go": a("type T struct", "type T = U; type U struct")}, ""},
		"a renamed type with aliases in two packages": {map[string]string{
			"g/h/h.go": "package h; type S = R; type R struct{ N int }",
		}, ""},
		"such a type that loses a field": {map[string]string{"g/h/h.go": "package h; type S = R; type R struct{}"}, "N: removed"},
		"a moved type with an alias": {map[string]string{
			"a/a.go": moved, "internal/c/c.go": "package c; type U struct{ N int }",
		}, ""},
		"a moved type that loses a field": {map[string]string{
			"a/a.go": moved, "internal/c/c.go": "package c; type U struct{}",
		}, "T.N: removed"},
		"a moved internal package": {map[string]string{
			"internal/e/e.go": "", "internal/g/e/e.go": "package e; type V int",
			"f/f.go": `package f; import "example.org/m/internal/g/e"; var W e.V`,
		}, ""},
		"another internal type": {map[string]string{
			"internal/e/e.go": "package e; type X int", "f/f.go": `package f; import "example.org/m/internal/e"; var W e.X`,
		}, "W: changed"},
		"a removed function":       {map[string]string{"a/a.go": a("; func F() {}", "")}, "example.org/m/a: F: removed"},
		"a removed package":        {map[string]string{"b/b.go": ""}, "example.org/m/b: removed"},
		"another constant":         {map[string]string{"a/a.go": a("C = 1", "C = 2")}, "C: value changed"},
		"a method of an interface": {map[string]string{"a/a.go": a("M()", "M(); N()")}, "I.N: added"},
		"an incomparable struct":   {map[string]string{"a/a.go": a("N int", "N int; s []int")}, "comparable"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := module(t, released, c.files)
			present := load(t, dir, "./...")
			got := strings.Join(incompatible(decode(t, followMoves(data, present), dir), present), "\n")
			if !strings.Contains(got, c.want) || c.want == "" && got != "" {
				t.Errorf("the changes are %q, want %q", got, c.want)
			}
		})
	}
}

// api has packages by their paths.
type api map[string]*types.Package

// load reads packages from the compiler's export data, which is usually in the build cache. It loads them for Linux on
// amd64, so that the result does not depend on the machine.
func load(t *testing.T, dir string, patterns ...string) api {
	loaded, err := packages.Load(&packages.Config{
		Context: t.Context(), Dir: dir, Mode: packages.NeedName | packages.NeedTypes | packages.NeedFiles,
		Env: append(os.Environ(), "GOOS=linux", "GOARCH=amd64"),
	}, patterns...)
	must(t, err)
	found := make(api)
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			t.Fatalf("%s: %v", p.PkgPath, p.Errors)
		}
		if p.Name != "main" && len(p.GoFiles) > 0 {
			found[p.PkgPath] = p.Types
		}
	}
	return found
}

func isInternal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }

// followMoves gives each internal package of a baseline that has moved its present path. No user can name such a
// package, but apidiff would take its types for others.
func followMoves(baseline []byte, present api) []byte {
	text := string(baseline)
	for _, old := range txtar.Parse(baseline).Files {
		if !isInternal(old.Name) || present[old.Name] != nil {
			continue
		}
		for _, now := range slices.Sorted(maps.Keys(present)) {
			if isInternal(now) && path.Base(now) == path.Base(old.Name) {
				text = strings.NewReplacer(`"`+old.Name+`"`, `"`+now+`"`, "-- "+old.Name+" --", "-- "+now+" --").Replace(text)
			}
		}
	}
	return []byte(text)
}

// incompatible returns the changes that can break a user of the released API. It modifies both.
func incompatible(released, present api) (changes []string) {
	nameByAliases(released, released)
	nameByAliases(present, released)
	for path, old := range released {
		if isInternal(path) {
			continue
		}
		if present[path] == nil {
			changes = append(changes, path+": removed")
			continue
		}
		for _, change := range apidiff.Changes(old, present[path]).Changes {
			if !change.Compatible {
				changes = append(changes, path+": "+change.Message)
			}
		}
	}
	slices.Sort(changes)
	return changes
}

// nameByAliases gives each type of a that a released name refers to through an alias that name. Moving or renaming a
// type breaks no user if an alias remains, but apidiff identifies the types of other packages by name, and it does not
// look into a type of an internal package. After this step it compares the fields and methods of such types as usual.
//
// If a type has several aliases, the one under which it was defined in the released API comes first.
func nameByAliases(a, released api) {
	isDefinition := func(o types.Object) bool {
		name, isType := o.(*types.TypeName)
		return isType && !name.IsAlias()
	}
	nameBySomeAliases(a, released, isDefinition)
	nameBySomeAliases(a, released, func(types.Object) bool { return true })
}

// nameBySomeAliases is nameByAliases for the released names that a function selects.
func nameBySomeAliases(a, released api, selects func(types.Object) bool) {
	for _, path := range slices.Sorted(maps.Keys(released)) {
		if a[path] == nil || isInternal(path) {
			continue
		}
		for _, name := range released[path].Scope().Names() {
			if !selects(released[path].Scope().Lookup(name)) {
				continue
			}
			alias, ok := a[path].Scope().Lookup(name).(*types.TypeName)
			if !ok || !alias.IsAlias() || !alias.Exported() {
				continue
			}
			if target, ok := types.Unalias(alias.Type()).(*types.Named); ok {
				if old := target.Obj(); old.Pkg() != nil && a[old.Pkg().Path()] != nil && !released.exports(old) {
					*old = *types.NewTypeName(token.NoPos, a[path], name, target)
				}
			}
		}
	}
}

// exports reports whether users of the API can import a type by that package and name.
func (a api) exports(name *types.TypeName) bool {
	p := a[name.Pkg().Path()]
	return p != nil && !isInternal(p.Path()) && name.Exported() && p.Scope().Lookup(name.Name()) != nil
}

// module writes a module. A file of a later layer replaces that of an earlier one, or removes it if it is empty.
func module(t *testing.T, layers ...map[string]string) string {
	dir := t.TempDir()
	for _, files := range append(layers, map[string]string{"go.mod": "module example.org/m\n\ngo 1.27\n"}) {
		for name, text := range files {
			path := filepath.Join(dir, name)
			must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)))
			if text == "" {
				must(t, os.Remove(path))
			}
		}
	}
	return dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
