package follow

import (
	"go/ast"
	"go/token"
	"go/types"
	"reflect"
	"slices"
)

// declaration is a function, a method, a type, a field, or a variable or constant of the package.
type declaration struct {
	in     *Package
	object types.Object
	// node is the function, the specification or the field.
	node ast.Node
	// owner is the type of a field or a method. If that type has no name, it is the field that has the type.
	owner types.Object
	// users has an element for each mention of the declaration.
	users []*declaration
}

// function returns nil unless the declaration is a function with a body.
func (d *declaration) function() *ast.FuncDecl {
	if f, is := d.node.(*ast.FuncDecl); is && f.Body != nil {
		return f
	}
	return nil
}

func (p *Package) addDeclarations(file *ast.File) {
	add := func(name *ast.Ident, node ast.Node, owner types.Object) {
		if object := p.info.Defs[name]; object != nil && name.Name != "_" {
			p.byObject[object] = &declaration{in: p, object: object, node: node, owner: owner}
			p.declarations = append(p.declarations, p.byObject[object])
		}
	}
	var addFields func(node ast.Node, owner types.Object)
	addFields = func(node ast.Node, owner types.Object) {
		ast.Inspect(node, func(n ast.Node) bool {
			field, isField := n.(*ast.Field)
			if !isField {
				return true
			}
			for _, name := range field.Names {
				add(name, field, owner)
			}
			// A struct without a name belongs to the field that has it as its type.
			if inner, isStruct := field.Type.(*ast.StructType); isStruct && len(field.Names) > 0 {
				addFields(inner, p.info.Defs[field.Names[0]])
			}
			return false
		})
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			add(n.Name, n, p.receiverOf(n))
			return false
		case *ast.ValueSpec:
			for _, name := range n.Names {
				add(name, n, nil)
			}
			return false
		case *ast.TypeSpec:
			add(n.Name, n, nil)
			addFields(n, p.info.Defs[n.Name])
			return false
		}
		return true
	})
}

// receiverOf returns the type of a method, or nil.
func (p *Package) receiverOf(f *ast.FuncDecl) types.Object {
	if f.Recv == nil || len(f.Recv.List) == 0 {
		return nil
	}
	for n := range ast.Preorder(f.Recv.List[0].Type) {
		if id, isName := n.(*ast.Ident); isName {
			return p.info.Uses[id]
		}
	}
	return nil
}

func (p *Package) addUsers() {
	for _, user := range p.declarations {
		for _, used := range p.mentionedIn(user.node) {
			used.users = append(used.users, user)
		}
	}
}

// mentionedIn returns a declaration for each use of its name below a node.
func (p *Package) mentionedIn(node ast.Node) (mentioned []*declaration) {
	for n := range ast.Preorder(node) {
		if id, isName := n.(*ast.Ident); isName && p.byObject[p.info.Uses[id]] != nil {
			mentioned = append(mentioned, p.byObject[p.info.Uses[id]])
		}
	}
	return mentioned
}

// pairDeclarations works in rounds, because each pair makes the declarations that mention it more alike.
func (c *Comparison) pairDeclarations() {
	for hasPaired := true; hasPaired; {
		hasPaired = c.pairByName() || c.pairMovedFields(true) || c.pairByLikeness(false) ||
			c.pairByLikeness(true) || c.pairMovedFields(false)
	}
}

func (c *Comparison) pair(before, after *declaration) {
	c.counterparts[before] = after
	c.counterparts[after] = before
	if before.object.Name() != after.object.Name() {
		c.releaseNames[after.object.Name()] = before.object.Name()
	}
}

func (c *Comparison) unpaired(p *Package) []*declaration {
	return slices.DeleteFunc(slices.Clone(p.declarations), func(d *declaration) bool { return c.counterparts[d] != nil })
}

// pairByName reports whether it has paired anything. Fields and methods wait for their types.
func (c *Comparison) pairByName() (hasPaired bool) {
	keyOf := func(d *declaration) string { return c.wordOf(d.in, d.owner) + "." + d.object.Name() }
	byKey := make(map[string]*declaration)
	for _, after := range slices.Backward(c.unpaired(c.changed)) {
		if c.wordOf(c.changed, after.owner) != unknownWord {
			byKey[keyOf(after)] = after
		}
	}
	for _, before := range c.unpaired(c.release) {
		if after := byKey[keyOf(before)]; after != nil && c.counterparts[after] == nil {
			c.pair(before, after)
			hasPaired = true
		}
	}
	return hasPaired
}

// profile has the features by which a renamed declaration is recognized.
type profile struct {
	*declaration
	owner                     string
	signature, content, users bag
	// withHelpers also has the content of the unpaired functions that a function calls.
	withHelpers bag
}

func (c *Comparison) profilesOf(p *Package) (profiles []profile) {
	for _, d := range c.unpaired(p) {
		next := profile{declaration: d, owner: c.wordOf(p, d.owner), users: c.usersOf(d)}
		content := c.wordsOf(p, d.node, true)
		helpers := content
		if f := d.function(); f != nil {
			next.signature = bagOf(append(c.wordsOf(p, f.Type, true), next.owner))
			content = c.wordsOf(p, f.Body, true)
			helpers = slices.Clone(content)
			for _, used := range p.mentionedIn(f.Body) {
				if c.isHelper(used) {
					helpers = append(helpers, c.wordsOf(p, used.function().Body, true)...)
				}
			}
		}
		next.content = bagOf(content)
		next.withHelpers = bagOf(helpers)
		profiles = append(profiles, next)
	}
	return profiles
}

// usersOf counts how often each other declaration mentions one.
func (c *Comparison) usersOf(d *declaration) bag {
	users := make(bag)
	for _, user := range d.users {
		users[c.wordOf(d.in, user.object)]++
	}
	return users
}

// isHelper reports whether a declaration is a function that the other package lacks.
func (c *Comparison) isHelper(d *declaration) bool {
	return d != nil && d.function() != nil && c.counterparts[d] == nil
}

// minContentLikeness keeps a removed declaration from being paired with an unrelated new one.
const minContentLikeness = 0.6

// likeness is 0 for declarations that cannot be the same.
func (p profile) likeness(other profile) float64 {
	_, isField := p.node.(*ast.Field)
	isSameKind := reflect.TypeOf(p.node) == reflect.TypeOf(other.node)
	if !isSameKind || isField && (p.owner != other.owner || p.owner == unknownWord) {
		return 0
	}
	content := max(p.content.likeness(other.content), p.content.likeness(other.withHelpers))
	if content < minContentLikeness {
		return 0
	}
	return 2*content + p.signature.likeness(other.signature) + p.users.likeness(other.users)
}

// pairByLikeness pairs the declarations that are more like each other than like any third one, and reports whether
// there are any. If it accepts ties, the order in the source decides them.
func (c *Comparison) pairByLikeness(acceptsTies bool) (hasPaired bool) {
	before, after := c.profilesOf(c.release), c.profilesOf(c.changed)
	forward, backward := make([]best, len(before)), make([]best, len(after))
	for i := range before {
		for j := range after {
			likeness := before[i].likeness(after[j])
			forward[i].offer(j, likeness)
			backward[j].offer(i, likeness)
		}
	}
	for i, choice := range forward {
		if choice.likeness == 0 || backward[choice.index].index != i {
			continue
		}
		if acceptsTies || !choice.isTied && !backward[choice.index].isTied {
			c.pair(before[i].declaration, after[choice.index].declaration)
			hasPaired = true
		}
	}
	return hasPaired
}

// best is the first of the most alike candidates so far.
type best struct {
	index    int
	likeness float64
	isTied   bool
}

func (b *best) offer(index int, likeness float64) {
	switch {
	case likeness > b.likeness:
		*b = best{index: index, likeness: likeness}
	case likeness == b.likeness:
		b.isTied = true
	}
}

// hasStartingLiteral reports whether a function has a literal after a position that starts a goroutine, by itself or
// with one call.
func (p *Package) hasStartingLiteral(f *ast.FuncDecl, after token.Pos) bool {
	for n := range ast.Preorder(f) {
		if _, isLiteral := n.(*ast.FuncLit); !isLiteral || n.Pos() < after {
			continue
		}
		if hasGo(n) || slices.ContainsFunc(p.mentionedIn(n), func(d *declaration) bool { return hasGo(d.node) }) {
			return true
		}
	}
	return false
}

func hasGo(node ast.Node) bool {
	for n := range ast.Preorder(node) {
		if _, is := n.(*ast.GoStmt); is {
			return true
		}
	}
	return false
}
