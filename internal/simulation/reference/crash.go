package reference

import (
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/raftnode/persist"
	"github.com/capsize-raft/capsize/raftnode/replica"
)

// kill ends the host's process. What it was writing may have reached the kernel, or not. If the power fails, the
// disk also loses data that was not synced: all with [faultspec.PowerAll], otherwise any part.
func (h *host) kill(lost string) {
	h.wanted, h.paused = false, false
	if lost != "" {
		defer func() { h.disk.lastWrite = logWrite{} }()
		for _, w := range h.wires {
			w.held = nil // TCP would have sent it again from the memory of this host
		}
	}
	if p := h.process; p != nil {
		p.end()
		if lost != "" {
			p.silenced = h.cluster.chance(2)
			if len(p.queue) > 0 && lost != faultspec.PowerAll && h.cluster.chance(2) {
				h.tear(p)
				return
			}
			h.disk.CrashAt(h.disk.Operations() + 1 + h.cluster.random.IntN(6))
		}
		// The crash interrupts these operations somewhere: their errors are part of it.
		for group, taken := range p.saving {
			if taken != nil && h.cluster.chance(2) {
				_ = persist.SaveSnapshot(p.disk.Group(group), taken)
			}
		}
		if p.writing && h.cluster.chance(2) {
			_ = p.disk.Sync()
		}
	}
	switch lost {
	case "":
	case faultspec.PowerAll:
		h.disk.RestartSynced()
	default:
		h.disk.Restart()
	}
}

// tear cuts the power of a node while one sync covers all its queued writes.
func (h *host) tear(p *process) {
	// The crash interrupts these operations: their errors are part of it.
	_, _, _ = persist.Append(p.disk, p.queue)
	h.disk.CrashAt(h.disk.Operations() + 2) // after the write, in the sync
	_ = p.disk.Sync()
	h.disk.Restart()
}

// exit records that the process of a node has ended on its own.
func (h *host) exit(reason error) {
	if h.process != nil {
		h.process.end()
	}
	h.cluster.history.Record(histories.Event{
		Process: histories.Observer, Type: histories.Info, F: "exit", Node: h.name,
		Error:  h.name + " exited: " + reason.Error(),
		Status: &histories.Status{},
	})
}

// end ends the process, and with it the connections of its clients.
func (p *process) end() {
	p.ended, p.host.process, p.inbox = true, nil, nil
	p.host.cluster.trigger(p.host.cluster.awaited.leaders.Observe(p.host.name, histories.Status{})...)
	if p.receiving != nil {
		p.receiving(false)
	}
	for _, id := range slices.Sorted(maps.Keys(p.waiting)) {
		p.waiting[id].answer(replica.Reply{}, errReset)
	}
}
