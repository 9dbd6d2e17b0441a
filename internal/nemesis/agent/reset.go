package agent

import (
	"errors"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// Reset resets the connections between these pairs of nodes, so that what a cut holds of them is lost. Only a node
// behind link proxies can do that.
type Reset struct {
	Pairs []faultspec.Pair `json:"pairs"`
}

// ResetReply answers Reset.
type ResetReply struct {
	Connections int `json:"connections"` // that this node has reset
}

func (r Reset) handle(a *agent, _ uint64) (ResetReply, error) {
	b, isProxy := a.barrier.(*proxyBarrier)
	if !isProxy {
		return ResetReply{}, errors.New("reset: only link proxies reset connections")
	}
	return ResetReply{b.proxy.Reset(r.Pairs)}, nil
}
