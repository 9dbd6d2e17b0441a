package follow

import (
	"go/ast"
	"go/types"
	"slices"
)

// This file follows a field that has moved from a struct into a sub-struct, as r.logs does to r.stores.logs.

// maxHolders bounds the structs within each other that are searched for a field.
const maxHolders = 3

// A nestedField is a field of a sub-struct, with the fields that lead to it. An embedded struct needs no selector, so
// it is not among them.
type nestedField struct {
	*declaration
	holders []types.Object
}

// pairMovedFields pairs the fields that a struct of the release has lost with the new fields of its sub-structs, and
// reports whether there are any. Unless their names must be the same, their types and their users identify them.
func (c *Comparison) pairMovedFields(needsSameName bool) (hasPaired bool) {
	for _, owner := range c.release.declarations {
		other := c.counterparts[owner]
		if _, isType := owner.node.(*ast.TypeSpec); !isType || other == nil {
			continue
		}
		before := slices.DeleteFunc(c.unpaired(c.release), func(d *declaration) bool {
			_, isField := d.node.(*ast.Field)
			return !isField || d.owner != owner.object
		})
		if len(before) == 0 {
			continue
		}
		after := c.nestedFields(other.object.Type(), nil, 0)
		forward, backward := make([]best, len(before)), make([]best, len(after))
		for i := range before {
			for j := range after {
				likeness := c.likenessOfMoved(before[i], after[j].declaration, needsSameName)
				forward[i].offer(j, likeness)
				backward[j].offer(i, likeness)
			}
		}
		// A tie also arises if a struct has two sub-structs of one type, of which either could have the field.
		for i, choice := range forward {
			if choice.likeness > 0 && !choice.isTied && backward[choice.index].index == i && !backward[choice.index].isTied {
				moved := after[choice.index]
				c.pair(before[i], moved.declaration)
				c.holders[moved.declaration] = moved.holders
				hasPaired = true
			}
		}
	}
	return hasPaired
}

// nestedFields returns the unpaired fields of the sub-structs of a type. depth counts the structs around that type.
func (c *Comparison) nestedFields(t types.Type, holders []types.Object, depth int) (found []nestedField) {
	if pointer, isPointer := t.Underlying().(*types.Pointer); isPointer {
		t = pointer.Elem()
	}
	fields, isStruct := t.Underlying().(*types.Struct)
	if !isStruct || depth > maxHolders {
		return nil
	}
	for field := range fields.Fields() {
		if d := c.changed.byObject[field]; depth > 0 && d != nil && c.counterparts[d] == nil {
			found = append(found, nestedField{d, holders})
		}
		inner := holders
		if !field.Embedded() {
			inner = append(slices.Clone(holders), field)
		}
		found = append(found, c.nestedFields(field.Type(), inner, depth+1)...)
	}
	return found
}

// minUsersLikeness keeps a removed field from being paired with an unrelated one of the same type.
const minUsersLikeness = 0.6

// likenessOfMoved is 0 for fields that cannot be the same.
func (c *Comparison) likenessOfMoved(before, after *declaration, needsSameName bool) float64 {
	typeOf := func(d *declaration) []string { return c.wordsOf(d.in, d.node.(*ast.Field).Type, true) }
	if !slices.Equal(typeOf(before), typeOf(after)) {
		return 0
	}
	likeness := c.usersOf(before).likeness(c.usersOf(after))
	if before.object.Name() == after.object.Name() && likeness > 0 {
		return 1 + likeness
	}
	if needsSameName || likeness < minUsersLikeness {
		return 0
	}
	return likeness
}

// outsideOfHolders returns the expression from which a selector would select its field if that had not moved. It
// returns nil if the selector is not that of a moved field, or does not name all of its holders.
func (c *Comparison) outsideOfHolders(p *Package, selector *ast.SelectorExpr) ast.Expr {
	holders := c.holders[p.byObject[p.info.Uses[selector.Sel]]]
	if len(holders) == 0 {
		return nil
	}
	outer := selector.X
	for _, holder := range slices.Backward(holders) {
		next, isSelector := outer.(*ast.SelectorExpr)
		if !isSelector || p.info.Uses[next.Sel] != holder {
			return nil
		}
		outer = next.X
	}
	return outer
}
