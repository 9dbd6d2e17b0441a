package rewrite

import (
	"fmt"
	"go/types"
	"slices"
	"strings"
)

// setStrings writes the statements that do for one process what the linker's flag -X does for a real one. It returns
// the variables that they set, whose own initializers must not run.
func (c *copier) setStrings(pkg *checked, to *strings.Builder) (set []*types.Var) {
	path := pkg.ImportPath
	if pkg.Name == "main" {
		path = "main"
	}
	scope := c.types[pkg.ImportPath].Scope()
	for _, name := range scope.Names() {
		value, named := c.Strings[path+"."+name]
		v, isVariable := scope.Lookup(name).(*types.Var)
		if !named || !isVariable || !types.Identical(v.Type(), types.Typ[types.String]) {
			continue
		}
		// The linker cannot replace a value that is calculated when the program starts.
		if slices.ContainsFunc(pkg.info.InitOrder, func(i *types.Initializer) bool {
			return slices.Contains(i.Lhs, v) && pkg.info.Types[i.Rhs].Value == nil
		}) {
			continue
		}
		target := name
		if number, separate := c.numbers[v]; separate {
			target = fmt.Sprintf("*_capsize.CapsizeVar(&%s, %d)", name, number)
		}
		fmt.Fprintf(to, "\t%s = %q\n", target, value)
		set = append(set, v)
	}
	return set
}
