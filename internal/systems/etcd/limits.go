package etcd

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/systems"
)

// limits returns the defaults of --max-request-bytes and --max-txn-ops, unless an argument changes a limit. A request
// also has a key and a header. An append has at most 1 MiB of entries.
func (s *System) limits() systems.Limits {
	changesLimit := func(argument string) bool {
		return strings.Contains(argument, "-max-") || strings.Contains(argument, "-quota-")
	}
	if slices.ContainsFunc(s.arguments, changesLimit) {
		return systems.Limits{}
	}
	return systems.Limits{ValueBytes: 3<<19 - 256, Operations: 128, BatchBytes: 1 << 20}
}
