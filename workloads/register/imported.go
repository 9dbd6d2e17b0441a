package register

import (
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/models"
)

// TransactionCheckers returns the checkers for an imported history of transactions on registers, which may write a
// value again, such as those with the multi-register of Knossos. It searches for a linearization.
func TransactionCheckers(limits checkers.Limits) []checkers.Checker {
	reads := func(op histories.Operation) bool {
		micros, _ := op.Input.Micros()
		return !slices.ContainsFunc(micros, func(m histories.Micro) bool { return m.F != "r" })
	}
	return []checkers.Checker{&linearizability.Checker{Model: models.Registers(), Reads: reads, Limits: limits}}
}

// TextCheckers returns the checkers for an imported history of registers that hold strings, to which clients append,
// such as those of many tests with Porcupine.
func TextCheckers(limits checkers.Limits) []checkers.Checker {
	return []checkers.Checker{&linearizability.Checker{Object: linearizability.Text, Limits: limits}}
}
