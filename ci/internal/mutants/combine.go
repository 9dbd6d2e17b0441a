package mutants

import (
	"cmp"
	"fmt"
	"go/ast"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Selector is the environment variable that selects the mutant of a program with several.
const Selector = "RAFTNODE_MUTANT"

// combination is a source tree with several mutants, so that one build serves all of them. Each changed function
// exists once for each mutant, and the selected one is called. A change that cannot be selected at run time, such as
// that of a constant, cannot be combined.
type combination struct {
	mutants []string
	files   map[string]*combined
	added   map[string]string // text of further declarations and fields, by package and name
}

// combined is a file with the changes of several mutants.
type combined struct {
	*source
	changed map[string][]variant // functions, by name
	fields  map[string][]string  // further ones, by the name of the struct
	rest    []string             // further declarations
	imports []string
}

// variant is a function as a mutant has it.
type variant struct{ mutant, name, text string }

func newCombination() *combination {
	return &combination{files: make(map[string]*combined), added: make(map[string]string)}
}

// add adds a mutant, whose patched files are given with the original ones. It reports whether that is possible;
// otherwise the combination is unchanged.
func (c *combination) add(mutant string, original, patched map[string]*source) bool {
	trial := &combination{mutants: append(slices.Clip(c.mutants), mutant), files: make(map[string]*combined),
		added: make(map[string]string)}
	for name, after := range patched {
		before := original[name]
		if before == nil || !trial.compare(name, before, after, mutant) { // A new file cannot be selected.
			return false
		}
	}
	for name, text := range trial.added {
		if other, taken := c.added[name]; taken && other != text {
			return false
		}
	}
	for name, file := range trial.files {
		c.merge(name, file)
	}
	maps.Copy(c.added, trial.added)
	c.mutants = trial.mutants
	return true
}

// compare finds what a mutant changes in a file, and reports whether that can be selected at run time.
func (c *combination) compare(name string, before, after *source, mutant string) bool {
	file := &combined{source: before, changed: make(map[string][]variant), fields: make(map[string][]string)}
	c.files[name] = file
	earlier, later := before.declarations(), after.declarations()
	for at := range earlier {
		if later[at] == nil {
			return false
		}
	}
	for _, declaration := range after.file.Decls {
		at := after.nameOf(declaration)
		old := earlier[at]
		switch {
		case at == "" || old != nil && before.of(old) == after.of(declaration):
		case old == nil:
			text := after.line(mutant, declaration) + after.of(declaration)
			c.added[path.Dir(name)+" "+at] = after.of(declaration)
			file.rest = append(file.rest, text)
		default:
			if !file.change(at, after, old, declaration, mutant) && !c.extend(name, file, at, after, old, declaration) {
				return false
			}
		}
	}
	file.imports = slices.DeleteFunc(after.imports(), func(line string) bool {
		return slices.Contains(before.imports(), line)
	})
	return true
}

// change adds a variant of a function with the same type.
func (f *combined) change(at string, after *source, old, declaration ast.Decl, mutant string) bool {
	was, function := old.(*ast.FuncDecl)
	is, still := declaration.(*ast.FuncDecl)
	if !function || !still || f.signature(was) != after.signature(is) {
		return false
	}
	name := fmt.Sprintf("%s__%s", is.Name.Name, identifier(mutant))
	f.changed[at] = append(f.changed[at], variant{mutant, name, after.line(mutant, is) + after.renamed(is, name)})
	return true
}

// extend adds fields to a struct.
func (c *combination) extend(name string, f *combined, at string, after *source, old, declaration ast.Decl) bool {
	was, fields := f.source.fields(old)
	is, more := after.fields(declaration)
	if was == nil || is == nil {
		return false
	}
	for _, field := range more {
		if len(fields) > 0 && fields[0] == field {
			fields = fields[1:]
			continue
		}
		names, _, _ := strings.Cut(field, " ")
		c.added[path.Dir(name)+" "+at+"."+names] = field
		f.fields[at] = append(f.fields[at], field)
	}
	return len(fields) == 0
}

// merge adds the changes of one more mutant to a file.
func (c *combination) merge(name string, more *combined) {
	file := c.files[name]
	if file == nil {
		c.files[name] = more
		return
	}
	for at, variants := range more.changed {
		file.changed[at] = append(file.changed[at], variants...)
	}
	for at, fields := range more.fields {
		for _, field := range fields {
			file.fields[at] = lists.AppendNew(file.fields[at], field)
		}
	}
	for _, text := range more.rest {
		_, declaration, _ := strings.Cut(text, "\n")
		if !slices.ContainsFunc(file.rest, func(other string) bool { return strings.HasSuffix(other, "\n"+declaration) }) {
			file.rest = append(file.rest, text)
		}
	}
	for _, line := range more.imports {
		file.imports = lists.AppendNew(file.imports, line)
	}
}

// identifier makes a mutant's name a part of a Go identifier.
func identifier(mutant string) string { return files.SafeName(mutant, "", '_') }

// sources returns the files that differ from the original source tree, by path.
func (c *combination) sources() map[string][]byte {
	sources := make(map[string][]byte)
	for name, file := range c.files {
		sources[name] = file.render()
		sources[path.Join(path.Dir(name), "selected_mutant.go")] = c.selected(file.file.Name.Name)
	}
	return sources
}

// selected returns the file with the variable that the changed functions of a package read. Without the selector the
// package is unchanged, as the checker needs it. An unknown name ends the program, because a correct node would
// otherwise be taken for a mutant.
func (c *combination) selected(name string) []byte {
	return fmt.Appendf(nil, `package %s

import (
	"os"
	"slices"
)

var selectedMutant = func() string {
	name := os.Getenv(%q)
	if name != "" && !slices.Contains(%#v, name) {
		os.Stderr.WriteString("this program does not have the mutant " + name + "\n")
		os.Exit(64)
	}
	return name
}()
`, name, Selector, c.mutants)
}

// edit replaces a part of a file.
type edit struct {
	from, to int
	text     string
}

func (f *combined) render() []byte {
	edits := []edit{{f.offset(f.file.Name.End()), f.offset(f.file.Name.End()), "; " + strings.Join(f.imports, "; ")}}
	if len(f.imports) == 0 {
		edits = nil
	}
	var rest strings.Builder
	declarations := f.declarations()
	for _, at := range sortedKeys(f.changed) {
		function := declarations[at].(*ast.FuncDecl)
		original := function.Name.Name + "__original"
		edits = append(edits, edit{f.offset(function.Name.Pos()), f.offset(function.Name.End()), original})
		rest.WriteString(f.dispatch(function, f.changed[at], original))
	}
	for at, fields := range f.fields {
		structure, _ := f.source.fields(declarations[at])
		begin := f.offset(structure.Fields.Opening) + 1
		edits = append(edits, edit{begin, begin, " " + strings.Join(fields, "; ") + "; "})
	}
	for _, at := range sortedKeys(f.changed) {
		for _, one := range f.changed[at] {
			rest.WriteString("\n" + one.text + "\n")
		}
	}
	for _, text := range f.rest {
		rest.WriteString("\n" + text + "\n")
	}
	slices.SortFunc(edits, func(a, b edit) int { return cmp.Compare(a.from, b.from) })
	var out []byte
	done := 0
	for _, e := range edits {
		out = append(append(out, f.text[done:e.from]...), e.text...)
		done = e.to
	}
	return append(append(out, f.text[done:]...), rest.String()...)
}

// dispatch returns the function that calls the variant of the selected mutant.
func (f *combined) dispatch(function *ast.FuncDecl, variants []variant, original string) string {
	sig := f.signature(function)
	call := func(name string) string {
		if sig.results == "" {
			return fmt.Sprintf(sig.call, name)
		}
		return "return " + fmt.Sprintf(sig.call, name)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\nfunc %s%s%s(%s)%s {\n\tswitch selectedMutant {\n", sig.receiver, function.Name.Name, sig.generic,
		sig.parameters, sig.results)
	for _, one := range variants {
		fmt.Fprintf(&b, "\tcase %q:\n\t\t%s\n", one.mutant, call(one.name))
	}
	fmt.Fprintf(&b, "\tdefault:\n\t\t%s\n\t}\n}\n", call(original))
	return b.String()
}
