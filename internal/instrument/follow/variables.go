package follow

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// path is a local variable with the fields that are selected from it.
type path struct {
	root types.Object
	// fields has a dot before each name.
	fields string
}

// cut returns the fields that follow a prefix of the path.
func (p path) cut(prefix path) (rest string, found bool) {
	rest, found = strings.CutPrefix(p.fields, prefix.fields)
	return rest, found && p.root == prefix.root && (rest == "" || rest[0] == '.')
}

// split returns the name with which a chain of selectors begins, and the selectors. The name is nil for any other
// expression.
func split(e ast.Node) (root *ast.Ident, selectors []*ast.Ident) {
	switch e := e.(type) {
	case *ast.Ident:
		return e, nil
	case *ast.SelectorExpr:
		root, selectors = split(e.X)
		return root, append(selectors, e.Sel)
	}
	return nil, nil
}

// pathOf returns the path that an expression is, with the names of the changed package, and whether it is one.
func (c *Comparison) pathOf(p *Package, e ast.Node) (path, bool) {
	root, selectors := split(e)
	if root == nil || !p.isLocal(p.info.ObjectOf(root)) {
		return path{}, false
	}
	found := path{root: p.info.ObjectOf(root)}
	for _, selector := range selectors {
		name := selector.Name
		if object := p.info.Uses[selector]; object != nil && p == c.release {
			name = c.changedName(object)
		}
		found.fields += "." + name
	}
	return found, true
}

// pathsIn returns the paths of a step in their order. Those of a signature are the receiver and the parameters.
func (c *Comparison) pathsIn(p *Package, s *step) (paths []path) {
	visit := func(n ast.Node) bool {
		found, isPath := c.pathOf(p, n)
		if isPath {
			paths = append(paths, found)
		}
		_, isLiteral := n.(*ast.FuncLit)
		return !isPath && !isLiteral
	}
	if f := s.frame.function; s.node == f.Type && f.Recv != nil {
		ast.Inspect(f.Recv, visit)
	}
	ast.Inspect(s.node, visit)
	return paths
}

// votes counts how often a path of the changed package stands where the release has another one.
type votes map[path]map[path]int

func (v votes) add(before, after path) {
	for before.fields != "" {
		last := before.fields[strings.LastIndex(before.fields, "."):]
		if !strings.HasSuffix(after.fields, last) {
			break
		}
		before.fields = strings.TrimSuffix(before.fields, last)
		after.fields = strings.TrimSuffix(after.fields, last)
	}
	if v[before] == nil {
		v[before] = make(map[path]int)
	}
	v[before][after]++
}

// vote adds the votes of two steps that correspond. Their paths correspond in order, if they have equally many. Whole
// variables must also have the same type. Otherwise the order counts only among the variables of one type.
func (c *Comparison) vote(v votes, before, after *step) {
	from, to := c.pathsIn(c.release, before), c.pathsIn(c.changed, after)
	isInOrder := len(from) == len(to)
	for i := 0; isInOrder && i < len(from); i++ {
		isWhole := from[i].fields == "" && to[i].fields == ""
		isInOrder = !isWhole || c.wordOf(c.release, from[i].root) == c.wordOf(c.changed, to[i].root)
	}
	grouped := func(p *Package, paths []path) map[string][]path {
		if isInOrder {
			return map[string][]path{"": paths}
		}
		groups := make(map[string][]path)
		for _, next := range paths {
			key := c.wordOf(p, next.root) + next.fields
			groups[key] = append(groups[key], next)
		}
		return groups
	}
	others := grouped(c.changed, to)
	for key, group := range grouped(c.release, from) {
		if len(group) != len(others[key]) {
			continue
		}
		for i := range group {
			v.add(group[i], others[key][i])
		}
	}
}

// translation translates code from a position of the release to one of the changed package.
type translation struct {
	*Comparison
	votes    votes
	from, to token.Pos
	// frame contains the position in the changed package.
	frame *frame
}

// translate returns statements with the names that they need in the changed package.
func (t translation) translate(code string) (string, error) {
	const head = "func() {"
	parsed, err := parser.ParseExpr(head + code + "}")
	if err != nil {
		return "", err
	}
	var replacements []replacement
	ast.Inspect(parsed, func(n ast.Node) bool {
		root, selectors := split(n)
		if root == nil || err != nil {
			return err == nil
		}
		var text string
		text, err = t.translateChain(root, selectors)
		offset := int(parsed.Pos()) + len(head)
		replacements = append(replacements, replacement{int(n.Pos()) - offset, int(n.End()) - offset, text})
		return false
	})
	return replace(code, replacements), err
}

func (t translation) translateChain(root *ast.Ident, selectors []*ast.Ident) (string, error) {
	object := t.release.lookup(root.Name, t.from)
	var fields strings.Builder
	for selected := object; len(selectors) > 0; selectors = selectors[1:] {
		name := selectors[0].Name
		if selected != nil {
			selected, _, _ = types.LookupFieldOrMethod(selected.Type(), true, t.release.types, name)
		}
		if selected != nil {
			name = t.changedName(selected)
		}
		fields.WriteString("." + name)
	}
	switch {
	case object == nil:
		// An added file declares the name.
		return root.Name + fields.String(), nil
	case !t.release.isLocal(object):
		return t.changedName(object) + fields.String(), nil
	}
	for _, candidate := range t.candidates(path{object, fields.String()}) {
		if found, isVisible := t.reach(candidate, t.frame); isVisible && t.isVisible(found.root) {
			return found.root.Name() + found.fields, nil
		}
	}
	return "", fmt.Errorf("the variable %s of the release has no counterpart there", root.Name)
}

func (t translation) isVisible(variable types.Object) bool {
	return t.changed.lookup(variable.Name(), t.to) == variable
}

// candidates returns the paths that may correspond to one of the release, the most likely first. The counterpart of a
// whole variable comes before that of a field, because a bug may have replaced one field by another.
func (t translation) candidates(wanted path) (candidates []path) {
	fields := strings.Split(wanted.fields, ".")
	for length := range fields {
		prefix := path{wanted.root, strings.Join(fields[:length+1], ".")}
		counts := t.votes[prefix]
		byVotes := func(a, b path) int {
			return cmp.Or(counts[b]-counts[a], cmp.Compare(a.root.Pos(), b.root.Pos()), cmp.Compare(a.fields, b.fields))
		}
		for _, found := range slices.SortedFunc(maps.Keys(counts), byVotes) {
			candidates = append(candidates, path{found.root, found.fields + wanted.fields[len(prefix.fields):]})
		}
	}
	// The receivers of two methods of one type are taken to be the same value.
	if receiver := t.changed.info.Defs[receiverName(t.frame.function)]; receiver != nil {
		variable, isVariable := wanted.root.(*types.Var)
		isReceiver := isVariable && variable.Kind() == types.RecvVar
		if isReceiver && t.wordOf(t.release, wanted.root) == t.wordOf(t.changed, receiver) {
			candidates = append(candidates, path{receiver, wanted.fields})
		}
	}
	return candidates
}

// reach returns the path by which a frame has a value, and whether it has. A helper gets values as its arguments.
func (t translation) reach(value path, f *frame) (path, bool) {
	if f.function.Pos() <= value.root.Pos() && value.root.Pos() < f.function.End() {
		return value, true
	}
	if f.call == nil {
		return value, false
	}
	value, isInCaller := t.reach(value, f.outer())
	for _, b := range bindingsOf(f) {
		argument, isPath := t.pathOf(t.changed, b.argument)
		rest, isPassed := value.cut(argument)
		if parameter := t.changed.info.Defs[b.parameter]; isInCaller && isPath && isPassed && parameter != nil {
			return path{parameter, rest}, true
		}
	}
	return value, false
}

type binding struct {
	parameter *ast.Ident
	argument  ast.Expr
}

// bindingsOf returns the arguments of the call of a helper, without the operators that take or follow a pointer.
func bindingsOf(f *frame) (bindings []binding) {
	if method, isMethod := f.call.Fun.(*ast.SelectorExpr); isMethod {
		bindings = append(bindings, binding{receiverName(f.function), method.X})
	}
	arguments := f.call.Args
	for _, field := range f.function.Type.Params.List {
		for _, name := range field.Names[:min(len(field.Names), len(arguments))] {
			argument := arguments[0]
			arguments = arguments[1:]
			if address, is := argument.(*ast.UnaryExpr); is && address.Op == token.AND {
				argument = address.X
			} else if target, is := argument.(*ast.StarExpr); is {
				argument = target.X
			}
			bindings = append(bindings, binding{name, argument})
		}
	}
	return bindings
}

func receiverName(f *ast.FuncDecl) *ast.Ident {
	if f.Recv == nil || len(f.Recv.List) == 0 || len(f.Recv.List[0].Names) == 0 {
		return nil
	}
	return f.Recv.List[0].Names[0]
}
