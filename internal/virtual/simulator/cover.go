//go:build linux

package simulator

import (
	"encoding/json"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/statements"
)

// covered has the blocks that have run since the last result, and the functions until the first result has them.
var covered statements.Profile

// Cover is called by the generated code before [Main]. The nodes mark their blocks in ran, and functions has the
// [statements.Function] of these in JSON.
func Cover(ran []byte, functions string) {
	covered.Ran = ran
	if err := json.Unmarshal([]byte(functions), &covered.Functions); err != nil {
		panic(err) // package rewrite has encoded them
	}
}

// takeProfile returns what has run since its last call.
func takeProfile() statements.Profile {
	taken := statements.Profile{Functions: covered.Functions, Ran: slices.Clone(covered.Ran)}
	covered.Functions = nil
	clear(covered.Ran)
	return taken
}
