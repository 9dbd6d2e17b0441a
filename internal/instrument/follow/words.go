package follow

import (
	"cmp"
	"go/ast"
	"go/types"
)

// Code is compared as words that a renaming does not change. A local variable is written as its type, and a declaration
// as its name in the release.

// unknownWord stands for a declaration that has no counterpart.
const unknownWord = "?"

// wordOf returns the word for an object of a package, or "" for nil.
func (c *Comparison) wordOf(p *Package, object types.Object) string {
	d := p.byObject[object]
	switch {
	case object == nil:
		return ""
	case p.isLocal(object):
		return "$" + c.typeWord(p, object.Type())
	case d == nil:
		return object.Name()
	case c.counterparts[d] == nil:
		return unknownWord
	case p == c.release:
		return object.Name()
	}
	return c.counterparts[d].object.Name()
}

// typeWord ignores pointers, because a value often becomes one when code moves into a function.
func (c *Comparison) typeWord(p *Package, t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Pointer:
		return c.typeWord(p, t.Elem())
	case *types.Basic:
		return t.Name()
	case *types.Named:
		if !p.isLocal(t.Obj()) {
			return c.wordOf(p, t.Obj())
		}
	case interface{ Elem() types.Type }:
		return "[]" + c.typeWord(p, t.Elem())
	}
	return ""
}

func (c *Comparison) nameWord(p *Package, id *ast.Ident) string {
	object := p.info.ObjectOf(id)
	if _, isLabel := object.(*types.Label); isLabel {
		return "label"
	}
	if _, isDeclared := p.info.Defs[id]; isDeclared && object == nil {
		// The variable of a type switch has a different type in each case.
		return "$"
	}
	if object == nil && p != c.release {
		// The name follows an expression whose type depends on an import.
		return cmp.Or(c.releaseNames[id.Name], id.Name)
	}
	return cmp.Or(c.wordOf(p, object), id.Name)
}

// wordsOf returns the words of a node. Unless it is deep, it leaves out the function literals.
func (c *Comparison) wordsOf(p *Package, node ast.Node, isDeep bool) (words []string) {
	ast.Inspect(node, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			// A field that has moved into a sub-struct keeps the words that it had without one.
			if outer := c.outsideOfHolders(p, n); outer != nil {
				words = append(words, c.wordsOf(p, outer, isDeep)...)
				words = append(words, c.nameWord(p, n.Sel))
				return false
			}
		case *ast.Ident:
			words = append(words, c.nameWord(p, n))
		case *ast.BasicLit:
			words = append(words, n.Value)
		case *ast.BinaryExpr:
			words = append(words, n.Op.String())
		case *ast.UnaryExpr:
			words = append(words, n.Op.String())
		case *ast.IncDecStmt:
			words = append(words, n.Tok.String())
		case *ast.BranchStmt:
			words = append(words, n.Tok.String())
		case *ast.AssignStmt, *ast.ValueSpec:
			words = append(words, "=")
		case *ast.SendStmt:
			words = append(words, "send")
		case *ast.ReturnStmt:
			words = append(words, "return")
		case *ast.FuncLit:
			words = append(words, "func")
			return isDeep
		}
		return true
	})
	return words
}

// bag counts words.
type bag map[string]int

func bagOf(words []string) bag {
	b := make(bag)
	for _, word := range words {
		b[word]++
	}
	return b
}

// likeness is the share of the words that two bags have in common, which is known as the Dice coefficient.
func (b bag) likeness(other bag) float64 {
	common, all := 0, 0
	for word, count := range b {
		common += min(count, other[word])
		all += count
	}
	for _, count := range other {
		all += count
	}
	if all == 0 {
		return 1
	}
	return float64(2*common) / float64(all)
}
