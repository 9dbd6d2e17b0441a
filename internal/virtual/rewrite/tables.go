package rewrite

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// constantTables returns the arrays of constants that a package does not export and only reads. All processes can share
// them, which saves each start of a node the copying of tables such as those of compression.
func constantTables(pkg *checked) map[types.Object]bool {
	tables := make(map[types.Object]bool)
	for _, initializer := range pkg.info.InitOrder {
		v := initializer.Lhs[0]
		if !v.Exported() && isArray(v.Type()) && isConstant(pkg.info, initializer.Rhs) {
			tables[v] = true
		}
	}
	for _, s := range pkg.sources {
		ast.PreorderStack(s.file, nil, func(n ast.Node, parents []ast.Node) bool {
			name, ok := n.(*ast.Ident)
			if ok && tables[pkg.info.Uses[name]] && !isOnlyRead(name, parents) {
				delete(tables, pkg.info.Uses[name])
			}
			return true
		})
	}
	return tables
}

func isArray(t types.Type) bool {
	_, ok := t.Underlying().(*types.Array)
	return ok
}

// isConstant reports whether an expression is a constant number or string, or the literal of an array of those.
func isConstant(info *types.Info, e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.KeyValueExpr:
		return isConstant(info, e.Value)
	case *ast.CompositeLit:
		isVariable := func(element ast.Expr) bool { return !isConstant(info, element) }
		return isArray(info.TypeOf(e)) && !slices.ContainsFunc(e.Elts, isVariable)
	}
	return info.Types[e].Value != nil
}

// isOnlyRead reports whether the use of an array neither changes it nor takes an address in it. parents begins with the
// file.
func isOnlyRead(use ast.Expr, parents []ast.Node) bool {
	rest := parents[:len(parents)-1]
	switch parent := parents[len(parents)-1].(type) {
	case *ast.ParenExpr:
		return isOnlyRead(parent, rest)
	case *ast.IndexExpr:
		return parent.X != use || isOnlyRead(parent, rest)
	case *ast.AssignStmt:
		return !slices.Contains(parent.Lhs, use)
	case *ast.RangeStmt:
		return parent.X == use
	case *ast.UnaryExpr:
		return parent.Op != token.AND
	case *ast.SliceExpr:
		return parent.X != use
	case *ast.IncDecStmt, *ast.SelectorExpr: // a method can take the address
		return false
	}
	return true
}
