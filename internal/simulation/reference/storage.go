package reference

import (
	"bytes"
	"io"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/raftnode/disk"
	"github.com/capsize-raft/capsize/raftnode/persist"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/replica"
)

// write starts to write what is queued, unless the disk is busy: then all of it shares the next sync. Like in
// package server, writes that need no sync are done at once on an idle disk.
func (p *process) write() error {
	for !p.writing && len(p.queue) > 0 {
		now := len(p.queue)
		if c := p.host.cluster; c.conditions.split && c.now < c.roughUntil {
			now = 1 + c.random.IntN(now)
			if c.inDuel() {
				now = 1 // the disk falls behind by several terms
			}
		}
		group := p.queue[:now]
		sync, installed, err := persist.Append(p.disk, group)
		if err != nil {
			return err
		}
		for i := range group {
			p.written = max(p.written, group[i].Number)
		}
		p.queue = slices.Delete(p.queue, 0, now)
		if !sync {
			p.durable = p.written
			continue
		}
		p.writing, p.installed = true, installed
		p.host.disk.syncLogAfter(p.host.syncTime(), p.synced)
	}
	return nil
}

// finishSync makes the written records durable, and starts the next write.
func (p *process) finishSync() error {
	err := p.disk.Sync()
	if err == nil && p.installed {
		err = p.disk.RemoveOldSnapshots()
	}
	if err != nil {
		return err
	}
	p.writing, p.durable = false, p.written
	return p.write()
}

// isInstalling reports whether a snapshot that replaces the log is not durable yet.
func (p *process) isInstalling() bool {
	if p.writing && p.installed {
		return true
	}
	return slices.ContainsFunc(p.queue, func(job persist.Job) bool { return job.Snapshot != nil })
}

// finishWrites reports durable writes to the replica.
func (p *process) finishWrites() {
	for p.persisted < p.durable {
		p.persisted++
		p.groups.Persisted(p.persisted)
	}
}

// syncTime returns how long the next sync takes.
func (h *host) syncTime() time.Duration {
	if h.cluster.isInLongOutage() {
		h.cluster.limitSyncTimes()
	}
	return min(h.cluster.around(h.sync), maxSync)
}

// isInLongOutage reports whether no update has succeeded for half of the recovery limit. A connected quorum must serve
// within that limit, and must not miss it only because of a slow disk. The result is false during a script or a random
// walk, because those control the disks themselves.
func (c *cluster) isInLongOutage() bool {
	isScripted := c.options.Schedule.Script != nil || c.walking
	return !isScripted && c.now-c.lastServed > c.options.RecoveryLimit/2
}

// limitSyncTimes makes every disk fast enough for elections. Raft promises progress only if a round trip, which
// includes a sync, takes far less than the election timeout (Raft paper 5.6).
func (c *cluster) limitSyncTimes() {
	for _, h := range c.hosts {
		h.sync = min(h.sync, time.Duration(c.conditions.election)*tick/8)
	}
}

// streamTime returns how long a disk or a connection needs for the content of a snapshot.
func (h *host) streamTime(bytes int) time.Duration {
	const perKilobyte = 100 * time.Microsecond // 10 MB a second
	return h.syncTime() + time.Duration(bytes>>10)*perKilobyte
}

// saveSnapshot writes a snapshot while the replica continues, and then notifies it.
func (p *process) saveSnapshot(group int, taken *replica.Snapshot) {
	p.saving[group] = taken
	p.host.disk.after(2*p.host.syncTime(), func() {
		p.input(func() error {
			p.saving[group] = nil
			if err := persist.SaveSnapshot(p.disk.Group(group), taken); err != nil {
				return err
			}
			p.queue = append(p.queue, persist.Job{Do: func(d *disk.Disk) error {
				if err := d.Group(group).CommitSnapshot(taken.Metadata); err != nil {
					return err
				}
				p.input(func() error { p.groups.Wake(group).SnapshotSaved(); return nil })
				return nil
			}})
			return p.write()
		})
	})
}

// sendSnapshot streams a snapshot to a node, and reports to the replica whether it arrived.
func (p *process) sendSnapshot(group int, m raft.Message) {
	c, from := p.host.cluster, p.host
	sent := func(arrived bool) {
		c.after(c.around(c.conditions.latency), func() {
			p.input(func() error { p.groups.SnapshotSent(group, m.To, arrived); return nil })
		})
	}
	to := c.byMember[m.To]
	_, stream, err := p.disk.Group(group).LoadSnapshot(m.Snapshot.Metadata.Index)
	if err != nil || to == nil {
		sent(false) // a newer snapshot replaced it, and will be sent instead
		return
	}
	content, err := io.ReadAll(stream)
	if err != nil || stream.Close() != nil {
		c.fail(from.name, err)
		return
	}
	data := raft.EncodeMessage(nil, m)
	arrive := func(sent func(arrived bool)) {
		receiver := to.process
		broken := c.conditions.breaks > 0 && c.chance(3) // also without a storm: the next attempt follows soon
		if receiver == nil || receiver.receiving != nil || broken || !c.reachable(from.name, to.name) {
			sent(false)
			return
		}
		receiver.receiving = sent
		receiver.input(func() error { return receiver.receiveSnapshot(group, data, content) })
	}
	c.after(c.around(c.conditions.latency)+to.streamTime(len(content)), func() { arrive(sent) })
	if c.isLate(m.Type) {
		to.sendLate(func() { arrive(func(bool) {}) })
	}
}

// receiveSnapshot saves a snapshot whose stream has ended, and passes it to the replica.
func (p *process) receiveSnapshot(group int, data, content []byte) error {
	sent, arrived := p.receiving, false
	p.receiving = nil
	defer func() { sent(arrived) }() // also after an error: the connection ends with the process
	m, err := raft.DecodeMessage(data)
	if err != nil {
		return err
	}
	if m.To != p.host.member.ID {
		return nil
	}
	store, err := persist.ReceiveSnapshot(p.disk.Group(group), m.Snapshot, bytes.NewReader(content))
	if err != nil {
		return err
	}
	p.groups.Wake(group).ReceiveSnapshot(m, store)
	arrived = true
	return nil
}
