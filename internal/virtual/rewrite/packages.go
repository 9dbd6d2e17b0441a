package rewrite

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
)

// Options connect the copy with the simulation.
type Options struct {
	// Simulator is the import path of the package whose function Main(variables int, run func()) is the new main. run
	// initializes the program and calls its main; variables is the number of variables that a process needs.
	Simulator string
	// Standard has the variables of the standard library of which each process has its own, such as "os.Args". The
	// function os.CapsizeArgs returns its address. They have the first numbers.
	Standard []string
	// Helper is the name of a program that runs beside the nodes; empty for their own. Its main package becomes one that
	// can be imported, and calls AddHelper(name string, variables int, run func()) of the simulator.
	Helper string
	// Helpers are the import paths of the helpers, which the program of the nodes links.
	Helpers []string
	// Cover records which blocks of the program's own packages run. The new main first calls Cover(ran, marks []byte,
	// functions string, delay *func(block int)) of the simulator.
	Cover bool
	// Library is the path of a module whose packages count as the program's own.
	Library string
	// Strings has the values that the linker's flag -X gives to variables, by "importpath.name".
	Strings map[string]string
	// Debug adds a constant with the number of each variable, whose name is that of the variable with [NumberSuffix].
	Debug bool
}

// NumberSuffix is for a debugger: see [Options].Debug.
const NumberSuffix = "_capsizeNumber"

// prefix precedes the import paths of the copies. Each helper has copies of its own, because its module can have other
// versions of the same packages.
func (o *Options) prefix() string { return protocol.CopyPrefix + o.subdirectory() }

func (o *Options) subdirectory() string {
	if o.Helper == "" {
		return ""
	}
	return "helper-" + files.SafeName(o.Helper, "-", '_') + "/"
}

// copier holds what the packages that were copied so far declare.
type copier struct {
	Options
	files   *token.FileSet
	sizes   types.Sizes
	types   map[string]*types.Package
	numbers map[types.Object]int // of the variables that each process has
	inits   map[string]int       // by import path: the number in the name of the function that initializes the package
	// Packages of modules with a version get even numbers and the others odd ones. An edit of the user's code then does
	// not change the copies of its dependencies, which stay in Go's build cache.
	counts [2]int
	copies map[string]*Copy
	covering
}

// Write writes the copies below a directory, as the module [protocol.CopyPrefix].
// It returns the import path of the main package.
func (p *Program) Write(dir string, o Options) (main string, err error) {
	c := &copier{
		Options: o, files: token.NewFileSet(), sizes: types.SizesFor("gc", runtime.GOARCH),
		types: map[string]*types.Package{"unsafe": types.Unsafe}, numbers: make(map[types.Object]int),
		inits: make(map[string]int), counts: [2]int{len(o.Standard), len(o.Standard)}, copies: make(map[string]*Copy),
	}
	p.copies = c.copies
	for _, pkg := range p.packages {
		if pkg.ImportPath == "unsafe" {
			continue
		}
		checked, err := c.check(pkg)
		if err != nil {
			return "", p.blameCgo(err)
		}
		if o.Cover && p.owns(pkg, o.Library) {
			c.cover(checked)
		}
		for _, s := range checked.sources {
			if o.Cover && pkg.isEditable() {
				c.mark(s)
			}
			s.importCover()
		}
		if !pkg.Standard {
			if err := c.copy(checked, filepath.Join(dir, o.subdirectory(), pkg.ImportPath)); err != nil {
				return "", fmt.Errorf("copy %s: %w", pkg.ImportPath, err)
			}
		}
	}
	if o.Cover {
		p.Sources = c.sources
		err = c.covering.write(dir)
	}
	return o.prefix() + p.main().ImportPath, err
}

// checked is a package with its syntax and its types.
type checked struct {
	*listed
	sources []*source
	info    *types.Info
}

type importer func(path string) (*types.Package, error)

func (i importer) Import(path string) (*types.Package, error) { return i(path) }

// check parses a package and resolves its names. Of a standard package only the declarations are needed.
func (c *copier) check(pkg *listed) (*checked, error) {
	result := &checked{listed: pkg}
	mode := parser.SkipObjectResolution
	config := types.Config{Sizes: c.sizes, IgnoreFuncBodies: pkg.Standard}
	config.Importer = importer(func(path string) (*types.Package, error) {
		return c.types[cmp.Or(pkg.ImportMap[path], path)], nil // go list has put it before
	})
	if pkg.Standard {
		config.Error = func(error) {} // such as syntax that is newer than this checker; the compiler has the last word
	} else {
		mode |= parser.ParseComments
		result.info = &types.Info{
			Types: make(map[ast.Expr]types.TypeAndValue), Defs: make(map[*ast.Ident]types.Object),
			Uses: make(map[*ast.Ident]types.Object),
		}
	}
	var files []*ast.File
	for _, name := range pkg.GoFiles {
		path := filepath.Join(pkg.Dir, name)
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(c.files, path, text, mode)
		if err != nil && (!pkg.Standard || file == nil) {
			return nil, err
		}
		// The type checker would refuse a file for a newer release of Go than its own, whatever the file contains.
		anyRelease := *file
		anyRelease.GoVersion = ""
		files = append(files, &anyRelease)
		result.sources = append(result.sources, &source{copier: c, info: result.info, path: path, text: text, file: file})
	}
	declared, err := config.Check(pkg.ImportPath, c.files, files, result.info)
	c.types[pkg.ImportPath] = declared
	if pkg.Standard {
		return result, nil
	}
	return result, err
}

// number returns an unused number for a variable of a package.
func (c *copier) number(pkg *listed) int {
	class := 0
	if pkg.Module == nil || pkg.Module.Version == "" {
		class = 1
	}
	c.counts[class]++
	return 2*c.counts[class] + class
}

// linkedName matches a name of the package in assembly, or in a directive for the linker.
var linkedName = regexp.MustCompile(`(?:·|//go:linkname )([\pL_][\pL\d_]*)`)

// numberVariables chooses the variables of which each process has its own. Those that assembly, the linker or go:embed
// know by name stay where they are; they are tables and features of the processor. A variable without a size has no
// state.
func (c *copier) numberVariables(pkg *checked) error {
	fixed := make(map[string]bool)
	var texts [][]byte
	for _, name := range pkg.SFiles {
		text, err := os.ReadFile(filepath.Join(pkg.Dir, name))
		if err != nil {
			return err
		}
		texts = append(texts, text)
	}
	for _, s := range pkg.sources {
		texts = append(texts, s.text)
		for _, name := range s.embedded() {
			fixed[name] = true
		}
	}
	for i, text := range texts {
		for _, match := range linkedName.FindAllSubmatch(text, -1) {
			if i < len(pkg.SFiles) || match[0][0] == '/' {
				fixed[string(match[1])] = true
			}
		}
	}
	scope := c.types[pkg.ImportPath].Scope()
	tables := constantTables(pkg)
	for _, name := range scope.Names() {
		if v, ok := scope.Lookup(name).(*types.Var); ok && !fixed[name] && !tables[v] && c.sizes.Sizeof(v.Type()) > 0 {
			c.numbers[v] = c.number(pkg.listed)
		}
	}
	return nil
}

// copy writes the copy of a package to a directory.
func (c *copier) copy(pkg *checked, dir string) error {
	if err := c.numberVariables(pkg); err != nil {
		return err
	}
	own := c.number(pkg.listed)
	c.inits[pkg.ImportPath] = own
	var imports, calls strings.Builder
	for _, path := range slices.Sorted(slices.Values(pkg.Imports)) {
		if number, copied := c.inits[path]; copied {
			fmt.Fprintf(&imports, "import _capsize%d %q\n", number, c.prefix()+path)
			fmt.Fprintf(&calls, "\t_capsize%d.CapsizeInit%[1]d()\n", number)
		}
	}
	linked := c.setStrings(pkg, &calls)
	for i, initializer := range pkg.info.InitOrder {
		at := slices.IndexFunc(pkg.sources, func(s *source) bool { return s.contains(initializer.Rhs) })
		name := fmt.Sprintf("_capsizeVariable%d", i)
		pkg.sources[at].addInitializer(name, initializer)
		if !slices.Contains(linked, initializer.Lhs[0]) {
			fmt.Fprintf(&calls, "\t%s()\n", name)
		}
	}
	for i, s := range pkg.sources {
		for _, name := range s.renameInits(i) {
			fmt.Fprintf(&calls, "\t%s()\n", name)
		}
		if err := s.write(filepath.Join(dir, filepath.Base(s.path)), pkg.listed); err != nil {
			return err
		}
	}
	for _, name := range slices.Concat(pkg.SFiles, pkg.HFiles, pkg.EmbedFiles) {
		if slices.Contains(pkg.GoFiles, name) {
			continue
		}
		if err := copyFile(filepath.Join(pkg.Dir, name), filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	if pkg.ImportPath == unixPackage {
		if err := writeFile(filepath.Join(dir, "capsize.calls.go"), []byte(unixCalls)); err != nil {
			return err
		}
	}
	var head, tail string
	if pkg.Name == "main" {
		fmt.Fprintf(&imports, "import _capsizeSimulator %q\n", c.Simulator)
		for i, path := range c.Helpers {
			fmt.Fprintf(&imports, "import _capsizeHelper%d %q\n", i, path)
		}
		if c.Cover {
			fmt.Fprintf(&imports, "import _capsizeCover %q\n", protocol.CopyPrefix+coverPackage)
		}
		head, tail = c.entryPoint(pkg.listed, own)
	}
	text := fmt.Sprintf(initFile, head, c.nameOf(pkg.listed), &imports, own, &calls, tail+c.numberConstants(pkg))
	return writeFile(filepath.Join(dir, "capsize.init.go"), []byte(text))
}

// numberConstants returns the declarations by which a debugger finds the variables of a package in a process.
func (c *copier) numberConstants(pkg *checked) string {
	if !c.Debug {
		return ""
	}
	var text strings.Builder
	scope := c.types[pkg.ImportPath].Scope()
	for _, name := range scope.Names() {
		if number, isSeparate := c.numbers[scope.Lookup(name)]; isSeparate {
			fmt.Fprintf(&text, "const %s%s = %d\n", name, NumberSuffix, number)
		}
	}
	return text.String()
}

// entryPoint returns what a main package gets before and after the rest of its initFile. init is its number there.
func (c *copier) entryPoint(pkg *listed, init int) (head, tail string) {
	variables := 2*max(c.counts[0], c.counts[1]) + 2
	arguments := fmt.Sprintf("%d, func() { CapsizeInit%d(); %s() }", variables, init, protocol.RenamedMain)
	if c.Helper != "" {
		return "", fmt.Sprintf("func CapsizeAdd() { _capsizeSimulator.AddHelper(%q, %s) }\n", c.Helper, arguments)
	}
	var adds strings.Builder
	for i := range c.Helpers {
		fmt.Fprintf(&adds, "_capsizeHelper%d.CapsizeAdd(); ", i)
	}
	if c.Cover {
		adds.WriteString("_capsizeSimulator.Cover(_capsizeCover.Ran[:], _capsizeCover.Marks[:], _capsizeCover.Functions, " +
			"&_capsizeCover.Delay); ")
	}
	tail = fmt.Sprintf("func main() { %s_capsizeSimulator.Main(%s) }\n", &adds, arguments)
	return debugDirectives(pkg.DefaultGODEBUG), tail
}

// nameOf returns the name of the copy of a package.
func (c *copier) nameOf(pkg *listed) string {
	if pkg.Name == "main" && c.Helper != "" {
		return "helper"
	}
	return pkg.Name
}

// initFile initializes a package once for each process. The function has a number in its name because of dot imports.
const initFile = `%spackage %s

import _capsize "runtime"
%s
var _capsizeInitialized bool

func CapsizeInit%[4]d() {
	initialized := _capsize.CapsizeVar(&_capsizeInitialized, %[4]d)
	if *initialized {
		return
	}
	*initialized = true
%s}
%s`

// debugDirectives keeps the behaviour of the standard library that the program's version of Go selects.
func debugDirectives(settings string) (directives string) {
	for setting := range strings.SplitSeq(settings, ",") {
		if setting != "" {
			directives += "//go:debug " + setting + "\n"
		}
	}
	return directives
}
