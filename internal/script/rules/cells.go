package rules

import (
	"sync"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/stages"
)

// Cells returns the scripts that interrupt a long procedure at one of its stages, in the order of their table. Only a
// search plays them.
var Cells = sync.OnceValue(func() []Rule {
	return lists.Map(stages.Table(), func(cell stages.Cell) Rule {
		// The smallest size is the best one, because each further node only costs time.
		var sizes []int
		for size := cell.MinNodes; size <= maxNodes; size++ {
			sizes = append(sizes, size)
		}
		return Rule{
			Name:        cell.Name(),
			Statement:   cell.Statement,
			Script:      cell.Play,
			Repeats:     cell.Repeats,
			Nodes:       cell.MinNodes,
			Cell:        &cell,
			faults:      cell.Faults,
			sizes:       sizes,
			isTriedOnce: true,
		}
	})
})
