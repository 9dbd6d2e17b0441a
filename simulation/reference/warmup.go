package reference

import (
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/raftnode/trace"
	"github.com/capsize-raft/capsize/simulation/faults"
)

// warmUp injects faults before the clients start, many of them at events of the protocol. No client needs a quorum
// then, so the faults can be much denser than those of a schedule, and Raft's invariants are checked all the same. The
// clients begin on a healed cluster with a long past.
type warmUp struct {
	cluster *cluster
	actions []func(*host)
	aimed   map[trace.Kind]func(*host) // hits the node of every other event of a kind
	every   time.Duration              // between two other actions, on average
	log     []string
}

const (
	// warmUpSettle is the time between the end of a warm-up and the start of the clients.
	warmUpSettle = 8 * time.Second
	// leastVoters stay voters. With two, a demoted leader can leave the other voter without a quorum for ever.
	leastVoters = 3
)

// newWarmUp returns a warm-up for about every other seed, with the groups of faults that the schedule has.
func newWarmUp(c *cluster) *warmUp {
	w := &warmUp{cluster: c, aimed: make(map[trace.Kind]func(*host))}
	add := func(group string, actions ...func(*host)) {
		names := schedule.FaultsIn(group)
		inGroup := func(s schedule.Step) bool { return slices.Contains(names, s.Fault) }
		if slices.ContainsFunc(c.options.Schedule.Steps, inGroup) {
			w.actions = append(w.actions, actions...)
		}
	}
	add("partition", w.isolate)
	add("kill", w.kill)
	add("disk", w.failPower, w.failPower, w.tear)
	add("membership", w.reconfigure, w.reconfigure, w.transfer)
	if len(w.actions) == 0 || c.conditions.duelingLeaders || c.chance(3) {
		return nil
	}
	w.every = time.Duration(magnitude(c.random, int64(100*time.Millisecond), 3))
	for _, kind := range []trace.Kind{
		trace.Boot, trace.Leader, trace.VotePersist, trace.Truncate, trace.ConfAppend, trace.ConfApply,
	} {
		if c.chance(2) {
			w.aimed[kind] = w.anyAction()
		}
	}
	w.aimed[trace.SnapInstall] = func(h *host) { w.anyAction()(h) } // a rare event: each one is hit
	if c.chance(2) {
		c.conditions.keep = 1 // a deposed leader gets a snapshot over its own entries
	}
	return w
}

func (w *warmUp) anyAction() func(*host) { return w.actions[w.cluster.random.IntN(len(w.actions))] }

// target returns the leader or any node, with the same probability.
func (w *warmUp) target() *host {
	c := w.cluster
	if leader := c.host(c.leader()); leader != nil && c.chance(2) {
		return leader
	}
	return c.anyHost()
}

// begin starts the faults and the writes. At their end every node must be a voter again.
func (w *warmUp) begin() {
	c := w.cluster
	w.repeatedly(w.every, func() { w.anyAction()(w.target()) })
	w.repeatedly(time.Duration(magnitude(c.random, int64(20*time.Millisecond), 5)), func() { c.anyHost().ask(emptyWrite) })
	w.repeatedly(w.every, func() { w.target().ask(replica.Request{Kind: replica.TakeSnapshot}) })
	c.at(c.calm, func() {
		for _, h := range c.hosts {
			c.want(h.name, faults.Member{State: faultspec.Voter})
		}
	})
}

func (w *warmUp) repeatedly(every time.Duration, do func()) {
	w.soon(w.cluster.around(every), func() {
		do()
		w.repeatedly(every, do)
	})
}

// soon runs a function after a delay, unless the warm-up has ended by then.
func (w *warmUp) soon(delay time.Duration, do func()) {
	c := w.cluster
	c.after(delay, func() {
		if c.now < c.calm {
			do()
		}
	})
}

// observe aims an action at the node of an event: at once, or a few writes later.
func (w *warmUp) observe(h *host, kind trace.Kind) {
	c := w.cluster
	if action := w.aimed[kind]; action != nil && (kind == trace.SnapInstall || c.chance(2)) {
		w.soon(time.Duration(c.random.IntN(2))*c.around(2*h.sync), func() { action(h) })
	}
}

// heal runs a function after a random time, at the latest at the end of the warm-up.
func (w *warmUp) heal(h *host, fault string, least time.Duration, doublings int, do func()) {
	c := w.cluster
	lasts := min(time.Duration(magnitude(c.random, int64(least), doublings)), c.calm-c.now)
	w.record("%s %s for %s", fault, h.name, lasts.Round(time.Millisecond))
	c.after(lasts, do)
}

func (w *warmUp) record(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf("%.6f s: ", w.cluster.now.Seconds())+fmt.Sprintf(format, args...))
}

// write passes up to 128 writes to a node.
func (w *warmUp) write(h *host) {
	for range magnitude(w.cluster.random, 4, 5) {
		h.ask(emptyWrite)
	}
}

// isolate cuts a node off. A leader then appends entries that no other node gets.
func (w *warmUp) isolate(h *host) {
	c := w.cluster
	cut := func(cut bool) {
		for _, other := range c.options.Nodes {
			c.cutLink(h.name, other, cut)
			c.cutLink(other, h.name, cut)
		}
	}
	cut(true)
	if h.leads() {
		w.write(h)
	}
	w.heal(h, "isolate", 300*time.Millisecond, 3, func() {
		if c.chance(2) { // the connections have given up
			for _, other := range c.hosts {
				other.wires[h.number].held, h.wires[other.number].held = nil, nil
			}
		}
		cut(false)
	})
}

func (w *warmUp) kill(h *host) { w.crash(h, "kill", "") }

func (w *warmUp) failPower(h *host) {
	w.crash(h, "power-failure", [...]string{faultspec.PowerAll, faultspec.PowerPages}[w.cluster.random.IntN(2)])
}

// tear cuts the power during a write of several records. A crash loop follows: each start recovers from the remains,
// and writes a little over them.
func (w *warmUp) tear(h *host) {
	c := w.cluster
	for range 16 {
		w.soon(c.around(h.sync)/2, func() { h.ask(emptyWrite) })
	}
	w.soon(h.sync, func() {
		if h.process == nil || len(h.process.queue) == 0 {
			return
		}
		kills := c.random.IntN(24)
		w.record("power-failure %s during a write, then %d kills after a start", h.name, kills)
		h.tear()
		for h.start(); kills > 0 && h.process != nil; kills-- {
			h.kill("")
			h.start()
		}
		h.wanted = true
	})
}

func (w *warmUp) crash(h *host, fault, lost string) {
	if h.process != nil {
		h.kill(lost)
		h.wanted = true
		w.heal(h, fault, time.Millisecond, 10, h.start)
	}
}

func (w *warmUp) transfer(h *host) {
	w.record("transfer to %s", h.name)
	h.ask(replica.Request{Kind: replica.Transfer, To: h.name})
}

// reconfigure asks a node to promote or demote one or two members, whether or not another change is under way.
func (w *warmUp) reconfigure(h *host) {
	c := w.cluster
	if !h.leads() {
		return
	}
	members := h.process.replica.Members()
	c.random.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	voters := 0
	for _, m := range members {
		if m.Voter && !m.Joint {
			voters++
		}
	}
	var changes []replica.Change
	for _, m := range members[:min(len(members), 1+c.random.IntN(2))] {
		change, verb := replica.Change{Op: replica.Update, Name: m.Name, Address: m.Address}, "update"
		if !m.Voter {
			change.Op, verb = replica.Promote, "promote"
		} else if voters > leastVoters {
			change.Op, verb, voters = replica.Demote, "demote", voters-1
		}
		changes = append(changes, change)
		w.record("ask %s to %s %s", h.name, verb, m.Name)
	}
	h.ask(replica.Request{Kind: replica.Reconfigure, Changes: changes})
}
