package rewrite

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/types"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/instrument/statements"
)

// With [Options].Cover, each block of the program's own packages begins with a store to an array that all processes
// share. The store neither blocks nor allocates, so it does not change the order of goroutines. Go's flag -cover cannot
// do this, because it registers its counters in init functions, which the runtime does not call for a copy.
//
// Each function that is not trivial, and each case of a select, also begins with a call of the variable Delay if that
// is set. There the simulation can let other goroutines overtake this one, as a scheduler may do anywhere.

// coverPackage is the directory of the package that has the array, beside the copies.
const coverPackage = "capsize.cover"

// covering holds the functions whose blocks have been marked so far.
type covering struct {
	functions []statements.Function
	blocks    int
	// sources has the files that the user can edit, and marks counts their marks.
	sources []statements.Source
	marks   int
}

// owns reports whether a package belongs to the program itself: to the module of its main package, to one on this
// machine that it names in go.mod or go.work, or to the library that it tests.
func (p *Program) owns(pkg *listed, library string) bool {
	if pkg.Standard {
		return false
	}
	if pkg.Module == nil || pkg.Module.Version == "" {
		return true
	}
	main := p.main().Module
	return pkg.Module.Path == library || main != nil && pkg.Module.Path == main.Path
}

// cover marks the blocks of a package, except in generated files.
func (c *covering) cover(pkg *checked) {
	for _, s := range pkg.sources {
		if ast.IsGenerated(s.file) {
			continue
		}
		forTests := testCodeOf(s.path, s.file)
		for _, declaration := range s.file.Decls {
			if f, ok := declaration.(*ast.FuncDecl); ok && f.Body != nil && len(f.Body.List) > 0 {
				c.coverFunction(s, pkg.ImportPath, f)
				c.functions[len(c.functions)-1].ForTests = forTests.has(f)
			}
		}
	}
}

func (c *covering) coverFunction(s *source, pkg string, declared *ast.FuncDecl) {
	f := statements.Function{
		Package: pkg, Name: functionName(declared), File: filepath.Base(s.path),
		Line: s.files.PositionFor(declared.Pos(), false).Line,
	}
	ast.Inspect(declared.Body, func(n ast.Node) bool {
		_, isCase := n.(*ast.CommClause)
		for i, block := range blocksOf(n) {
			mark := fmt.Sprintf("_capsizeCover.Ran[%d] = 1; ", c.blocks)
			if i == 0 && (isCase || n == declared.Body && canDelay(declared)) {
				mark += fmt.Sprintf("if _capsizeCover.Delay != nil { _capsizeCover.Delay(%d) }; ", c.blocks)
			}
			at := statements.EntryOf(block[0]).Pos()
			s.edits = append(s.edits, edit{at, at, mark})
			f.Blocks = append(f.Blocks, len(block))
			c.blocks++
		}
		return true
	})
	c.functions = append(c.functions, f)
}

// canDelay reports whether a function begins with a delay. A call would keep a short function from being inlined, and
// a function with a directive of the compiler may rely on not being interrupted.
func canDelay(f *ast.FuncDecl) bool {
	const leastStatements = 3
	isDirective := func(c *ast.Comment) bool { return strings.HasPrefix(c.Text, "//go:") }
	return len(f.Body.List) >= leastStatements && (f.Doc == nil || !slices.ContainsFunc(f.Doc.List, isDirective))
}

// functionName returns the name of a function, after that of its receiver's type.
func functionName(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return f.Name.Name
	}
	receiver, _, _ := strings.Cut(types.ExprString(f.Recv.List[0].Type), "[")
	return strings.Trim(receiver, "(*)") + "." + f.Name.Name
}

// blocksOf divides the statements that are directly in a node. A block begins at a label and ends with a branch.
func blocksOf(n ast.Node) (blocks [][]ast.Stmt) {
	var list []ast.Stmt
	switch n := n.(type) {
	case *ast.BlockStmt:
		list = n.List
	case *ast.CaseClause:
		list = n.Body
	case *ast.CommClause:
		list = n.Body
	}
	ended := true
	for _, statement := range list {
		switch statement.(type) {
		case *ast.CaseClause, *ast.CommClause, *ast.EmptyStmt:
			continue
		case *ast.LabeledStmt:
			ended = true
		}
		if ended {
			blocks = append(blocks, nil)
		}
		last := len(blocks) - 1
		blocks[last] = append(blocks[last], statement)
		ended = branches(statement)
	}
	return blocks
}

// branches reports whether the statement after this one may be skipped, other than by a panic or an exit.
func branches(statement ast.Stmt) bool {
	switch statement.(type) {
	case *ast.IfStmt, *ast.ForStmt, *ast.RangeStmt, *ast.SwitchStmt, *ast.TypeSwitchStmt, *ast.SelectStmt, *ast.BlockStmt,
		*ast.LabeledStmt, *ast.BranchStmt, *ast.ReturnStmt:
		return true
	}
	return false
}

// write writes the package with the array. It also has the functions, so that a built simulator needs no other file.
func (c *covering) write(dir string) error {
	functions, err := json.Marshal(c.functions)
	if err != nil {
		return err
	}
	text := fmt.Appendf(nil, "package cover\n\nvar Ran [%d]byte\n\nvar Delay func(block int)\n\nconst Functions = %q\n",
		c.blocks, functions)
	text = fmt.Appendf(text, marksFormat, c.marks)
	return writeFile(filepath.Join(dir, coverPackage, "cover.go"), text)
}
