// Package follow finds a place of a released Go package in a changed copy of that package, and translates code that was
// written for the release into the names of the copy.
//
// [Compare] first pairs the declarations of both packages, by their names or else by their contents and their users. It
// then treats a function as a list of steps, in which a call of a function that only one package has is replaced by the
// steps of that function. Two such lists are aligned like the lines of a diff, but by types and calls instead of text.
// The aligned steps show which local variables correspond to each other.
//
// A place that has no clear counterpart is an error, because code at a wrong place would observe wrong facts.
package follow

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// Package is a parsed package whose own names are resolved. Its imports are not read, so their types are unknown.
type Package struct {
	fileSet *token.FileSet
	types   *types.Package
	info    *types.Info
	// files has the syntax of the package's own files, and of the added ones, by their names.
	files map[string]*ast.File
	texts map[string]string

	declarations []*declaration
	byObject     map[types.Object]*declaration
}

// Parse reads a package from the texts of its files, by their names. The added files use the package, but are not
// compared. Errors are ignored, because the compiler reports them.
func Parse(texts, added map[string]string) *Package {
	p := &Package{
		fileSet: token.NewFileSet(), files: make(map[string]*ast.File), texts: make(map[string]string),
		info:     &types.Info{Defs: make(map[*ast.Ident]types.Object), Uses: make(map[*ast.Ident]types.Object)},
		byObject: make(map[types.Object]*declaration),
	}
	maps.Copy(p.texts, texts)
	maps.Copy(p.texts, added)
	var files []*ast.File
	for _, name := range slices.Sorted(maps.Keys(p.texts)) {
		p.files[name], _ = parser.ParseFile(p.fileSet, name, p.texts[name], parser.SkipObjectResolution)
		files = append(files, p.files[name])
	}
	config := types.Config{Importer: noImports{}, Error: func(error) {}}
	p.types, _ = config.Check("library", p.fileSet, files, p.info)
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		p.dropTypeArguments(p.files[name])
		p.addDeclarations(p.files[name])
	}
	p.addUsers()
	return p
}

// dropTypeArguments turns each call f[T](x) in the syntax into f(x), so that it is followed like any other call.
func (p *Package) dropTypeArguments(file *ast.File) {
	for n := range ast.Preorder(file) {
		call, isCall := n.(*ast.CallExpr)
		if !isCall {
			continue
		}
		var plain ast.CallExpr
		switch callee := call.Fun.(type) {
		case *ast.IndexExpr:
			plain.Fun = callee.X
		case *ast.IndexListExpr:
			plain.Fun = callee.X
		}
		// An element of a slice or a map of functions is called with the same syntax.
		if _, isFunction := p.info.Uses[calleeOf(&plain)].(*types.Func); isFunction {
			call.Fun = plain.Fun
		}
	}
}

type noImports struct{}

func (noImports) Import(string) (*types.Package, error) { return nil, errors.ErrUnsupported }

// Name returns the name in the package clause.
func (p *Package) Name() string { return p.types.Name() }

// Position is a place between two bytes of a file.
type Position struct {
	File   string
	Offset int
	// Shown is the file and the line that a stack trace shows there, which a line directive may have changed.
	Shown token.Position
}

func (p *Package) position(at token.Pos) Position {
	exact := p.fileSet.PositionFor(at, false)
	return Position{File: exact.Filename, Offset: exact.Offset, Shown: p.fileSet.Position(at)}
}

func (p *Package) textOf(from, to token.Pos) string {
	start := p.position(from)
	return p.texts[start.File][start.Offset : start.Offset+int(to-from)]
}

// isLocal reports whether an object is declared in a function.
func (p *Package) isLocal(object types.Object) bool {
	if _, isImport := object.(*types.PkgName); isImport || object == nil {
		return false
	}
	return object.Pkg() == p.types && object.Parent() != nil && object.Parent() != p.types.Scope()
}

// lookup returns what a name means at a position, or nil. The scope of a case ends with its last statement, so the byte
// before the position selects the scope.
func (p *Package) lookup(name string, at token.Pos) types.Object {
	_, object := p.types.Scope().Innermost(at-1).LookupParent(name, at)
	return object
}

// Comparison relates a release to a changed copy. Both may be the same package.
type Comparison struct {
	release, changed *Package
	// counterparts leads from each paired declaration to the other one, in both directions.
	counterparts map[*declaration]*declaration
	// releaseNames has the former names of the renamed declarations, by their new ones.
	releaseNames map[string]string
	// holders has the fields through which the changed package reaches each field that has moved into a sub-struct.
	holders    map[*declaration][]types.Object
	alignments []*alignment
}

// Compare pairs the declarations and the statements of two packages.
func Compare(release, changed *Package) *Comparison {
	c := &Comparison{
		release: release, changed: changed,
		counterparts: make(map[*declaration]*declaration), releaseNames: make(map[string]string),
		holders: make(map[*declaration][]types.Object),
	}
	c.pairDeclarations()
	for _, d := range release.declarations {
		if other := c.counterparts[d]; other != nil && d.function() != nil && other.function() != nil {
			c.alignments = append(c.alignments, &alignment{
				Comparison: c, before: c.stepsOf(release, d.function()), after: c.stepsOf(changed, other.function()),
			})
		}
	}
	return c
}

// changedName returns the name that an object of the release has in the changed package. For a field that has moved
// into a sub-struct, that is a chain of selectors.
func (c *Comparison) changedName(object types.Object) string {
	other := c.counterparts[c.release.byObject[object]]
	if other == nil {
		return object.Name()
	}
	var chain strings.Builder
	for _, holder := range c.holders[other] {
		chain.WriteString(holder.Name() + ".")
	}
	return chain.String() + other.object.Name()
}

// TranslateFile returns the text of a file that was added to the release, with the names of the changed package.
func (c *Comparison) TranslateFile(name string) string {
	var replacements []replacement
	for n := range ast.Preorder(c.release.files[name]) {
		id, isName := n.(*ast.Ident)
		if isName && c.release.byObject[c.release.info.Uses[id]] != nil {
			at := c.release.position(id.Pos()).Offset
			replacements = append(replacements, replacement{at, at + len(id.Name), c.changedName(c.release.info.Uses[id])})
		}
	}
	return replace(c.release.texts[name], replacements)
}

type replacement struct {
	from, to int
	text     string
}

// replace applies replacements that are sorted and do not overlap.
func replace(text string, replacements []replacement) string {
	var result strings.Builder
	done := 0
	for _, r := range replacements {
		result.WriteString(text[done:r.from])
		result.WriteString(r.text)
		done = r.to
	}
	return result.String() + text[done:]
}
