// Package reference runs a cluster of the reference node in virtual time: the same replica, log, snapshots and
// disk format as package raftnode/server, on a network and on disks that the package simulates.
//
// [Run] performs a workload under the faults of a schedule, heals them, reads everything on every node, and
// returns the history. Real runs record the same events, so the same checkers judge both.
//
// A simulation is a sequence of events in one goroutine. Everything random follows from the seed: the same
// options give the same history and the same traces on every machine.
//
// Besides the faults of the schedule, each seed has its own network latency, disk speed and size limits. In some seeds
// links stall, connections break, messages arrive twice or in a later term, clients write without sessions, or the
// leader changes repeatedly before the clients start. After healing, a sync is much shorter than the election timeout,
// because Raft makes no progress otherwise. The fault file avoids the last write of the log, because a correct node
// cannot tell damage there from an interrupted write.
//
// A simulation demands more than a real run can:
//
//   - Before some syncs, it copies the disk of a node, and recovers from the copy as after a crash. The copy crashes a
//     second time, and must start again with every durable term, vote and entry. Disks of more than a megabyte are not
//     copied.
//   - With four or more nodes, it must be possible to change the members back after healing.
//   - If a connected voter could win an election in a round of the random walk, a read or a write must succeed, and in
//     some rounds a membership change or a transfer. A member that the leader reaches must catch up and answer a read,
//     although nobody writes. Either is violated only after a minute in which its condition holds and no log
//     catches up.
//   - In the walk, the revision of an answer is at least that of every answer before its request.
package reference

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/observer"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/internal/simulation/faults"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/raftnode/trace"
)

// cluster is a cluster in virtual time. It is for one goroutine.
type cluster struct {
	options    Options
	conditions conditions
	random     *rand.Rand
	now        time.Duration // since the start of the clients; before it, negative
	calm       time.Duration // the end of the disturbances before the start of the clients
	clientsEnd time.Duration // the latest end of the clients, after which the schedule does not continue
	roughUntil time.Duration // the end of the disturbances of the conditions, which no fault explains
	lastServed time.Duration // when a client last got an acknowledgement
	timeline   timeline
	hosts      []*host
	first      []replica.Member
	links      map[link]*wire
	byMember   map[uint64]*host // the current ID of each host, and no earlier ones
	nemesis    *faults.Nemesis
	awaited    awaitedEvents
	polled     *schedule.Leadership // the leaders of several groups, as last observed; nil with a single group
	turn       int                  // of the nemesis: an earlier event for it is void
	invariants *invariants.Checker
	traced     uint64 // protocol events so far
	broken     string // the first failure of a node that no fault explains
	operating  bool   // the members change
	wants      int    // how often the nemesis has wanted a change of the members

	happened   [trace.PreVoteSend + 1]occurrences
	recoveries recoveries
	refuted    bool // a demand was not met
	walking    bool // the history has no statuses, because it would not explain the members that lose their data

	interrupted context.Context // ends the simulation early
	history     *simulated.History
	statuses    *observer.Observer
	threads     []*thread
	running     *thread // nil while the timeline runs
	sessions    int     // of clients, used so far

	keepsSessions bool // a new [probeClient] has one session for all its requests

	delivered  []*delivery // to use again
	duplicates bool        // a fault has duplicated messages: a delivery may be on its way twice
}

// Epoch is the start of the clients on the clocks of the simulated hosts.
var Epoch = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// conditions are the properties of network and disks in a simulation. Each seed has others, so that some
// simulations have slow disks, others frequent snapshots or long logs.
type conditions struct {
	latency        time.Duration // of a message on the fastest link, on average
	uneven         int           // number of doublings by which the links differ
	sync           time.Duration // of a disk, on average
	slow           int           // number of the host with a slower disk
	slowSync       time.Duration // of that disk
	snapshot       uint64        // entries between two snapshots
	keep           uint64        // entries that stay in the log before a snapshot
	segment        int64         // bytes of a file of the log
	allocate       int64         // bytes by which a file of the log grows
	message        uint64        // bytes of entries in a message
	election       int           // minimum time-out of an election, in ticks
	leaderChurn    bool          // leaders change all the time before the clients start, see disturb
	duelingLeaders bool          // before the clients start, leaders reach only the node with the slow disk
	encodes        bool          // messages pass through the format of the transport, which takes time
	split          bool          // disks do not sync everything that waits at once, so that writes queue up
	stalls         int           // one of that number of messages between nodes holds up its link; 0: none
	extraAppends   int           // one of that number of heartbeats comes with an append; 0: none
	repeats        int           // one of that number of messages between nodes arrives twice; 0: none
	breaks         int           // one of that number of messages between nodes breaks its connection; 0: none
	forgets        bool          // connections do not send again what a partition has stopped
	impatient      bool          // the operator asks for changes of the members without waiting for earlier ones
	sessionless    bool          // the clients of the workload write without sessions, and so never repeat a request
	limits         replica.Limits
}

const (
	maxLatency = 50 * time.Millisecond // of a link, on average
	maxSync    = 2 * time.Second       // of every single sync; a longer one could delay a recovery beyond its limit
)

// Some seeds lower the limit of sessions, so that the probes can exceed it. It stays far above the number of sessions
// that the clients open while one of their requests is delayed.
const (
	fewSessions       = 2048
	sessionsPerClient = 64
)

func newConditions(random *rand.Rand, nodes int) conditions {
	c := conditions{
		latency: time.Duration(magnitude(random, 100_000, 5)), uneven: random.IntN(9),
		sync: time.Duration(magnitude(random, 100_000, 6)), slow: random.IntN(nodes),
		snapshot: uint64(magnitude(random, 10, 7)), segment: magnitude(random, 4<<10, 6),
		message: uint64(magnitude(random, 1, 16)), allocate: 1 << (12 * random.IntN(2)),
	}
	c.slowSync = min(c.sync<<random.IntN(10), maxSync/8)
	c.keep = min(uint64(magnitude(random, 1, 8)), c.snapshot)
	c.election, c.split = electionTicks, random.IntN(2) == 0
	if c.latency<<c.uneven <= maxLatency/10 && c.sync <= maxLatency/10 {
		c.election >>= random.IntN(2) // leaders change faster than a slow disk writes
	}
	if random.IntN(2) == 0 {
		c.stalls = int(magnitude(random, 100, 6))
	}
	if random.IntN(2) == 0 {
		c.extraAppends = int(magnitude(random, 1, 4))
	}
	if random.IntN(3) == 0 {
		c.disturb(random)
	}
	if random.IntN(2) == 0 {
		c.repeats = int(magnitude(random, 2, 6))
	}
	if random.IntN(2) == 0 {
		c.breaks = int(magnitude(random, 50, 6))
	}
	c.forgets, c.impatient = random.IntN(2) == 0, random.IntN(3) > 0
	// With tight limits a slow follower would never catch up with a leader that keeps writing.
	fast := c.latency<<c.uneven+c.slowSync <= maxLatency/5
	if random.IntN(3) == 0 {
		if entries := uint64(magnitude(random, 1, 4)); fast {
			c.keep, c.snapshot = 1, entries // a deposed leader gets a snapshot over its own entries
		}
	}
	if random.IntN(3) == 0 {
		c.limits.ApplyBytes = uint64(magnitude(random, 1, 12))
	}
	if random.IntN(4) == 0 {
		c.limits.UncommittedBytes = uint64(magnitude(random, 1<<10, 8))
	}
	if random.IntN(2) == 0 && fast {
		c.limits.InflightMessages = int(magnitude(random, 4, 3))
	}
	return c
}

// disturb lets leaders change several times while a slow disk writes. So a follower writes an entry, another one in its
// place, and the first one again, before the first write is durable.
func (c *conditions) disturb(random *rand.Rand) {
	c.latency, c.uneven, c.sync = time.Duration(magnitude(random, 100_000, 3)), random.IntN(3), time.Millisecond
	c.election, c.slowSync, c.split = electionTicks/2, maxSync/8, true
	c.leaderChurn, c.stalls, c.extraAppends = true, int(magnitude(random, 100, 4)), 1
	c.duelingLeaders = random.IntN(2) == 0
}

// magnitude returns a random number from least to least<<doublings, each order of magnitude with the same
// probability. It uses no floating-point numbers, whose results differ between processors.
func magnitude(random *rand.Rand, least int64, doublings int) int64 {
	low := least << random.IntN(doublings)
	return low + random.Int64N(low+1)
}

func newCluster(o Options) *cluster {
	random := rand.New(rand.NewPCG(o.Seed, 1))
	c := &cluster{
		options: o, random: random, conditions: newConditions(random, len(o.Nodes)), links: make(map[link]*wire),
		byMember: make(map[uint64]*host), clientsEnd: o.TimeLimit + o.Overtime,
		awaited: newAwaitedEvents(&o), invariants: invariants.New(invariants.Options{OneClock: true}), calm: -settle,
	}
	c.roughUntil = o.TimeLimit
	c.recoveries = newRecoveries(o.Seed, recoveryBudget)
	c.interrupted = context.Background()
	c.history = simulated.NewHistory(timelineClock{c})
	c.history.BeginAt(0)
	c.statuses = observer.New(c.history, o.Groups.Main)
	c.conditions.encodes = o.Seed%4 == 1
	// Without a session, a proposal that the network duplicates takes effect twice.
	mayDuplicate := func(s schedule.Step) bool { return slices.Contains(s.About().Abilities(), faultspec.PacketDuplicate) }
	c.conditions.sessionless = o.Seed%5 == 3 && !slices.ContainsFunc(o.Schedule.Steps, mayDuplicate)
	if o.Seed%2 == 0 && slices.Contains(o.ProbeFaults, faultspec.ProbeLimits) {
		c.conditions.limits.Sessions = max(fewSessions, sessionsPerClient*o.Clients)
	}
	if o.Groups.several() {
		c.polled = &c.statuses.Leaders
		c.conditions.extraAppends = 0 // a packet is opaque
		// A vote waits for the syncs of other groups. With a slower disk in the majority, elections would rarely end.
		c.conditions.slowSync = min(c.conditions.slowSync, time.Duration(c.conditions.election)*tick/4)
	}
	c.now = c.calm
	if c.conditions.leaderChurn {
		c.now -= disturbance
	}
	for i, name := range o.Nodes {
		c.first = append(c.first, replica.Member{ID: uint64(i) + 1, Name: name, Address: name})
	}
	for i, member := range c.first {
		h := newHost(c, i, member)
		c.hosts = append(c.hosts, h)
		c.byMember[member.ID] = h
	}
	c.nemesis = faults.New(o.Schedule, c.faults(), c.recordFault)
	for _, h := range c.hosts {
		if c.conditions.leaderChurn { // until the nodes have to elect a leader for the clients
			h.rate = 2
			c.at(c.calm, func() { h.setRate(1) })
		}
		h.start()
	}
	return c
}

// at runs a function at a time, and now if that has passed.
func (c *cluster) at(t time.Duration, do func()) { c.timeline.push(max(t, c.now), do) }

// after runs a function after a delay.
func (c *cluster) after(delay time.Duration, do func()) { c.timeline.push(c.now+delay, do) }

// runUntil performs the events up to a time, or until done reports true.
func (c *cluster) runUntil(end time.Duration, done func() bool) {
	for c.broken == "" && !done() {
		at, do, any := c.timeline.pop(end)
		if !any {
			c.now = max(end, c.now)
			return
		}
		c.now = max(at, c.now+1) // no two events have the same time, so the times in traces give their order
		do()
	}
}

// around returns a random duration with about that average; one in 32 is up to 16 times as long.
func (c *cluster) around(average time.Duration) time.Duration {
	d := average/2 + time.Duration(c.random.Int64N(int64(average)+1))
	if c.chance(32) {
		d *= time.Duration(1 + c.random.IntN(16))
	}
	return d
}

// chance reports true in one of n cases.
func (c *cluster) chance(n int) bool { return c.random.IntN(n) == 0 }

// fail ends the simulation: a node broke in a way that no fault explains.
func (c *cluster) fail(node string, problem any) {
	if c.broken == "" {
		c.broken = fmt.Sprintf("%s: %v", node, problem)
	}
}

func (c *cluster) host(name string) *host {
	for _, h := range c.hosts {
		if h.name == name {
			return h
		}
	}
	return nil
}

func (c *cluster) anyHost() *host { return c.hosts[c.random.IntN(len(c.hosts))] }
