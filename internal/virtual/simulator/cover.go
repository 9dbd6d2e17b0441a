//go:build linux

package simulator

import (
	"encoding/json"
	"slices"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/virtual/kernel"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// covered has the blocks that have run since the last result, and the functions until the first result has them.
var covered statements.Profile

// ownPackages has the names that the packages with marks have in symbols.
var ownPackages = map[string]bool{"main": true}

// delay is the variable that the nodes call where they can be delayed, unless it is nil.
var delay *func(block int)

// Cover is called by the generated code before [Main]. The nodes mark their blocks in ran, and functions has the
// [statements.Function] of these in JSON. They set marks as [statements.Profile] describes.
func Cover(ran, marks []byte, functions string, delayVariable *func(block int)) {
	delay = delayVariable
	covered.Ran = ran
	covered.Marks = marks
	if err := json.Unmarshal([]byte(functions), &covered.Functions); err != nil {
		panic(err) // package rewrite has encoded them
	}
	for _, f := range covered.Functions {
		ownPackages[f.Package] = true
	}
}

// allowDelays lets the kernel delay the nodes in the ways that the steps need. Other tests do not pay for the calls.
func allowDelays(steps []schedule.Step) {
	limitsProcessor := func(step schedule.Step) bool { return step.Needs(faultspec.LimitCPU) }
	*delay = nil
	if slices.ContainsFunc(steps, limitsProcessor) {
		*delay = kernel.Delay
	}
	hooks.RecordOrigins(slices.ContainsFunc(steps, schedule.Step.DelaysGoroutines))
}

// takeProfile returns what has run since its last call.
func takeProfile() statements.Profile {
	taken := statements.Profile{
		Functions: covered.Functions, Ran: slices.Clone(covered.Ran), Marks: slices.Clone(covered.Marks),
	}
	covered.Functions = nil
	clear(covered.Ran)
	clear(covered.Marks)
	return taken
}
