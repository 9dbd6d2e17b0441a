package follow

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// step is a simple statement, or an expression in the header of a compound one.
type step struct {
	frame *frame
	node  ast.Node
	// statement is the element of a block that begins by running the step. It is nil if other code decides first whether
	// the step runs, as in an else if.
	statement ast.Stmt
	// isFirst is true if each call of its function reaches the step, and changes nothing before it.
	isFirst bool

	// shape has the words in their order.
	shape string
	words bag
	calls []*ast.CallExpr
}

// frame is a function whose steps are listed, or one call of a helper within it.
type frame struct {
	function *ast.FuncDecl
	// caller is the step that mentions the helper, or nil in the outermost frame.
	caller *step
	// call is nil if the caller only passes the helper on.
	call *ast.CallExpr
}

// maxHelperDepth bounds the helpers that are listed within each other.
const maxHelperDepth = 4

// lister lists the steps of one frame.
type lister struct {
	*Comparison
	in    *Package
	frame *frame
	steps []*step
	// mayHaveChanged is true after a step that leaves the function or changes the state of the program.
	mayHaveChanged bool
}

// stepsOf returns the steps of a function. The first one is its signature.
func (c *Comparison) stepsOf(p *Package, f *ast.FuncDecl) []*step {
	l := &lister{Comparison: c, in: p, frame: &frame{function: f}}
	l.steps = []*step{{frame: l.frame, node: f.Type, shape: "signature"}}
	l.addBlock(f.Body.List, true)
	return l.steps
}

// addBlock adds statements, which are on top if they are not nested in another one.
func (l *lister) addBlock(list []ast.Stmt, isOnTop bool) {
	for _, s := range list {
		l.addStatement(s, s, isOnTop)
	}
}

// addStatement adds a statement that begins the element outer of a block.
func (l *lister) addStatement(s, outer ast.Stmt, isOnTop bool) {
	header := func(parts ...ast.Node) {
		for _, part := range parts {
			if part != nil {
				l.add(part, outer, isOnTop)
			}
		}
	}
	switch s := s.(type) {
	case nil:
	case *ast.LabeledStmt:
		l.addStatement(s.Stmt, outer, isOnTop)
	case *ast.BlockStmt:
		l.addBlock(s.List, false)
	case *ast.IfStmt:
		header(s.Init, s.Cond)
		l.addBlock(s.Body.List, false)
		l.addStatement(s.Else, nil, false)
	case *ast.ForStmt:
		header(s.Init)
		outer = nil // The condition runs again for each iteration.
		header(s.Cond, s.Post)
		l.addBlock(s.Body.List, false)
	case *ast.RangeStmt:
		variables := slices.DeleteFunc([]ast.Expr{s.Key, s.Value}, func(e ast.Expr) bool { return e == nil })
		if len(variables) == 0 {
			header(s.X)
		} else {
			header(&ast.AssignStmt{Lhs: variables, Tok: token.DEFINE, Rhs: []ast.Expr{s.X}})
		}
		l.addBlock(s.Body.List, false)
	case *ast.SwitchStmt:
		header(s.Init, s.Tag)
		l.addClauses(s.Body, outer)
	case *ast.TypeSwitchStmt:
		header(s.Init, s.Assign)
		l.addClauses(s.Body, outer)
	case *ast.SelectStmt:
		l.addClauses(s.Body, outer)
	default:
		header(s)
	}
}

// addClauses adds the cases of a statement. A select evaluates all of them when it begins, but a switch only its first.
func (l *lister) addClauses(body *ast.BlockStmt, outer ast.Stmt) {
	for _, clause := range body.List {
		switch clause := clause.(type) {
		case *ast.CommClause:
			l.addStatement(clause.Comm, outer, false)
			l.addBlock(clause.Body, false)
		case *ast.CaseClause:
			for _, e := range clause.List {
				l.add(e, outer, false)
				outer = nil
			}
			l.addBlock(clause.Body, false)
		}
	}
}

// add adds a step after the steps of its helpers, and before the steps of its function literals.
func (l *lister) add(node ast.Node, statement ast.Stmt, isOnTop bool) {
	words := l.wordsOf(l.in, node, false)
	s := &step{
		frame: l.frame, node: node, statement: statement, isFirst: isOnTop && !l.mayHaveChanged,
		shape: strings.Join(words, " "), words: bagOf(words),
	}
	var literals []*ast.FuncLit
	ast.Inspect(node, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			literals = append(literals, n)
			return false
		case *ast.CallExpr:
			s.calls = append(s.calls, n)
		case *ast.Ident:
			l.addHelper(s, n)
		}
		return true
	})
	l.steps = append(l.steps, s)
	_, returns := node.(*ast.ReturnStmt)
	l.mayHaveChanged = l.mayHaveChanged || returns || l.in.changesState(node)
	for _, literal := range literals {
		l.addBlock(literal.Body.List, false)
	}
}

// addHelper adds the steps of the function that a name means, if the other package lacks that function.
func (l *lister) addHelper(caller *step, name *ast.Ident) {
	d := l.in.byObject[l.in.info.Uses[name]]
	if !l.isHelper(d) {
		return
	}
	depth := 0
	for f := l.frame; f != nil; f = f.outer() {
		depth++
		if f.function == d.function() || depth > maxHelperDepth {
			return
		}
	}
	helper := &lister{Comparison: l.Comparison, in: l.in, frame: &frame{function: d.function(), caller: caller}}
	for _, call := range caller.calls {
		if calleeOf(call) == name {
			helper.frame.call = call
		}
	}
	helper.addBlock(d.function().Body.List, true)
	l.steps = append(l.steps, helper.steps...)
}

func (f *frame) outer() *frame {
	if f.caller == nil {
		return nil
	}
	return f.caller.frame
}

// changesState assumes that a function of the package changes something if its result is not used. The methods of
// interfaces do not count, because those without a result are nearly always loggers.
func (p *Package) changesState(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.SendStmt, *ast.GoStmt:
		return true
	case *ast.IncDecStmt:
		return !isName(n.X)
	case *ast.AssignStmt:
		return slices.ContainsFunc(n.Lhs, func(e ast.Expr) bool { return !isName(e) })
	case *ast.ExprStmt:
		call, isCall := n.X.(*ast.CallExpr)
		if !isCall {
			return true
		}
		d := p.byObject[p.info.Uses[calleeOf(call)]]
		return d != nil && d.function() != nil
	}
	return false
}

func isName(e ast.Expr) bool {
	_, is := e.(*ast.Ident)
	return is
}

// calleeOf returns the name of the called function, or nil if it has none.
func calleeOf(call *ast.CallExpr) *ast.Ident {
	switch callee := ast.Unparen(call.Fun).(type) {
	case *ast.Ident:
		return callee
	case *ast.SelectorExpr:
		return callee.Sel
	}
	return nil
}

// callees returns the words for the functions that a step calls, without conversions and builtin functions.
func (c *Comparison) callees(p *Package, s *step) (words []string) {
	for _, call := range s.calls {
		name := calleeOf(call)
		_, isType := p.info.Uses[name].(*types.TypeName)
		_, isBuiltin := p.info.Uses[name].(*types.Builtin)
		if name != nil && !isType && !isBuiltin {
			words = append(words, c.nameWord(p, name))
		}
	}
	return words
}
