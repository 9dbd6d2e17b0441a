package rules

import (
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/stages"
)

// Cells returns the scripts that interrupt a long procedure at one of its stages, in the order of their table. Only a
// search plays them.
var Cells = sync.OnceValue(func() []Rule {
	return lists.Map(stages.Table(), func(cell stages.Cell) Rule {
		var sizes []int // each further node only costs time
		for size := cell.MinNodes; size <= maxNodes; size++ {
			sizes = append(sizes, size)
		}
		return Rule{
			Name: cell.Name(), Statement: cell.Statement, Script: cell.Play, Repeats: cell.Repeats, Nodes: cell.MinNodes,
			Cell: &cell, faults: cell.Faults, sizes: sizes,
		}
	})
})

// Options returns the names of all that the script can do without.
func (r Rule) Options() []string {
	if r.Cell == nil {
		return nil
	}
	return lists.Map(r.Cell.AllOptions(), func(o stages.Option) string { return o.Name })
}

// With returns the rule whose script may use some of its [Rule.Options].
func (r Rule) With(options []string) Rule {
	if r.Cell == nil {
		return r
	}
	r.faults = slices.Clone(r.faults)
	for _, o := range r.Cell.AllOptions() {
		if slices.Contains(options, o.Name) {
			r.faults = append(r.faults, o.Fault)
		}
	}
	return r
}
