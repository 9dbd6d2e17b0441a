package simulation

import (
	"context"

	"github.com/capsize-raft/capsize/checkers"
)

// The tests of this package are also compiled to WebAssembly, where they only play seeds. The native process judges
// them, which keeps the reports out of the module. These declarations let the other tests compile there.
type decision struct {
	Verdict      checkers.Verdict
	Checker, Why string
	Failed       bool
}

func (*outcome) judge(context.Context, *Plan) decision { panic("only a native process judges a seed") }

func (d decision) String() string { return d.Why }
