package reference

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/trace"
)

// maxParked is the number of late messages that may wait for a turning point of one node.
const maxParked = 32

// turningPoints are the events after which an old message meets a node in another state.
var turningPoints = []trace.Kind{trace.Boot, trace.Campaign, trace.Leader, trace.ConfApply, trace.SnapInstall}

// isLate reports whether a copy of a message arrives much later. The types that are rare are late more often. A
// forwarded proposal never is, because it would be appended twice.
func (c *cluster) isLate(t raft.MessageType) bool {
	every := 2
	switch t {
	case raft.MsgProp:
		return false
	case raft.MsgApp, raft.MsgAppResp, raft.MsgHeartbeat, raft.MsgHeartbeatResp:
		every = 4 * c.conditions.repeats
	}
	return c.conditions.repeats > 0 && c.isStormy() && c.chance(every)
}

// sendLate calls send after up to eight seconds, or just after one of the next turning points of the receiver.
func (h *host) sendLate(send func()) {
	c := h.cluster
	if c.chance(2) {
		c.after(time.Duration(magnitude(c.random, int64(8*time.Millisecond), 10)), send)
		return
	}
	if len(h.parked) == maxParked {
		dropped := c.random.IntN(maxParked)
		h.parked = slices.Delete(h.parked, dropped, dropped+1)
	}
	h.parked = append(h.parked, send)
}

// releaseLate sends about half of the messages that have waited for a turning point.
func (h *host) releaseLate() {
	c := h.cluster
	h.parked = slices.DeleteFunc(h.parked, func(send func()) bool {
		isDue := c.isStormy() && c.chance(2)
		if isDue {
			c.after(0, send)
		}
		return isDue
	})
}
