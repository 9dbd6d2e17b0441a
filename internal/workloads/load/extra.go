package load

import (
	"slices"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// ExtraClients adds clients to a register workload. The ordinary ones all wait for their timeouts soon after a leader
// is cut off, which is when the next one is elected, and their next writes cover a write that was lost.
//
// Each node gets a reader and two writers. The writers take turns until one finds a leader, and write each key once.
// The readers read the latest of these keys. They all do little while the ordinary clients make progress, and nothing
// while those are idle. Their timeout is the ordinary one, because a shorter one could make a slow quorum look stuck.
type ExtraClients struct {
	Nodes     []string // thread i sends to node i modulo their number
	Clients   int      // the number of ordinary threads, which come first
	OpTimeout time.Duration
	Leader    func() string // the node that is believed to lead, or ""
	Crashes   func() int64  // a number that grows when a fault ends a process, and again before its restart
}

const (
	writersPerNode = 2
	// firstSingleKey is the number of the first key that is written once. It is far above those of the ordinary keys, and
	// fits into 32 bits, because some systems have numbers as keys.
	firstSingleKey = 1_000_000_001
	// While the ordinary clients make progress, they perform at least calmOperations in calmTicks for each extra write.
	calmOperations, calmTicks = 20, 10
	maxRecentKeys             = 32 // that are read after a crash
	maxFinalKeys              = 16 // of those that were written once
)

// Threads returns the number of all threads.
func (c ExtraClients) Threads() int { return c.Clients + (1+writersPerNode)*len(c.Nodes) }

// Beside returns the generator of all threads.
func (c ExtraClients) Beside(ordinary workloads.Generator) workloads.Generator {
	return &withExtra{
		ExtraClients: c, ordinary: ordinary, tick: min(max(c.OpTimeout/40, 10*time.Millisecond), 50*time.Millisecond),
		open: make(map[int]invocation), nextAt: make(map[int]time.Duration), lastRead: make(map[int]string), passAt: never,
	}
}

const never = histories.Forever

// withExtra is the generator of the ordinary and the extra clients.
type withExtra struct {
	ExtraClients
	ordinary workloads.Generator
	tick     time.Duration // how often an extra client looks for work

	now    time.Duration
	open   map[int]invocation    // by process
	nextAt map[int]time.Duration // by extra thread: when it may perform its next operation

	// Of the ordinary clients:
	ended              bool
	invokedAt, ackedAt time.Duration // the last operation, and the last update that succeeded
	invoked            int           // operations since the last extra write

	// Of the writers:
	turn     int           // the one that writes next, from 0
	passAt   time.Duration // when the turn passes on; never if its last write was acknowledged
	wroteAt  time.Duration
	writes   int64
	keys     int64  // that were used
	refused  string // a key whose write had no effect, so that it can be used again
	leader   string // the last one at which a writer has begun
	hasMoved bool   // the turn has changed since the last acknowledgement

	latest   string         // the last key that a writer got acknowledged
	lastRead map[int]string // by reader
	final    []string       // the keys just before and after each change of the turn, which an election endangers

	crashes        int64
	recent, unread []string // the last keys with acknowledged updates, and those that were not read since a crash
}

// invocation is an operation without a completion.
type invocation struct {
	thread  int
	at      time.Duration
	crashes int64
}

func (g *withExtra) Next(now workloads.Moment) workloads.Step {
	g.now = now.Now
	g.noteCrashes()
	var step workloads.Step
	if now.Thread < g.Clients {
		step = g.nextOrdinary(now)
	} else {
		step = g.nextExtra(now.Thread)
	}
	if _, performs := step.Op(); performs {
		g.open[now.Process] = invocation{thread: now.Thread, at: g.now, crashes: g.crashes}
	}
	return step
}

func (g *withExtra) noteCrashes() {
	if crashes := g.Crashes(); crashes != g.crashes {
		g.crashes = crashes
		g.unread = slices.Clone(g.recent)
	}
}

// nextOrdinary reads a key instead of overwriting it, if a crash may have lost its value.
func (g *withExtra) nextOrdinary(now workloads.Moment) workloads.Step {
	step := g.ordinary.Next(now)
	g.ended = g.ended || step.Ends()
	op, performs := step.Op()
	if !performs {
		return step
	}
	g.invokedAt = g.now
	g.invoked++
	overwrites := op.F == register.Write || op.F == register.Delete
	if overwrites && slices.Contains(g.unread, op.Key) {
		return workloads.Perform(workloads.Op{F: register.Read, Key: op.Key, Node: op.Node})
	}
	return step
}

func (g *withExtra) nextExtra(thread int) workloads.Step {
	if g.ended {
		return workloads.End()
	}
	if g.now < g.nextAt[thread] {
		return workloads.Sleep(g.nextAt[thread])
	}
	g.nextAt[thread] = g.now + g.tick
	if writer := g.writerOf(thread); writer >= 0 {
		if g.mayWrite(writer, g.Nodes[thread%len(g.Nodes)]) {
			return workloads.Perform(g.write())
		}
	} else if key := g.keyToRead(thread); key != "" {
		return workloads.Perform(workloads.Op{F: register.Read, Key: key})
	}
	return workloads.Sleep(g.nextAt[thread])
}

// writerOf returns the number of a thread among the writers; it is negative for another thread.
func (g *withExtra) writerOf(thread int) int { return thread - g.Clients - len(g.Nodes) }

// longestWait returns the age of the oldest open operation of the ordinary clients; 0 if they have none.
func (g *withExtra) longestWait() (longest time.Duration) {
	for _, op := range g.open {
		if op.thread < g.Clients {
			longest = max(longest, g.now-op.at)
		}
	}
	return longest
}

// othersWait reports whether an ordinary client waits, and none has had an update acknowledged meanwhile.
func (g *withExtra) othersWait() bool { return min(g.longestWait(), g.now-g.ackedAt) > 2*g.tick }

func (g *withExtra) othersAreIdle() bool {
	return g.longestWait() == 0 && g.now-g.invokedAt > calmTicks*g.tick
}

// mayWrite reports whether a writer that has no open request writes now.
func (g *withExtra) mayWrite(writer int, node string) bool {
	if g.othersAreIdle() {
		return false
	}
	if node != g.leader && node == g.Leader() {
		g.leader = node
		g.passTurn(writer)
	} else if g.now >= g.passAt {
		g.passTurn((g.turn + 1) % (writersPerNode * len(g.Nodes)))
	}
	isDue := g.invoked >= calmOperations && g.now-g.wroteAt >= calmTicks*g.tick
	return writer == g.turn && (g.passAt != never || isDue || g.othersWait())
}

// passTurn gives the turn to a writer, which loses it again if it still waits for an earlier request.
func (g *withExtra) passTurn(writer int) {
	g.turn = writer
	g.passAt = g.now + 2*g.tick
	g.hasMoved = true
}

// write returns the write of a new key. While none is answered, the writes are spread evenly over a timeout.
func (g *withExtra) write() workloads.Op {
	g.passAt = g.now + max(g.OpTimeout/time.Duration(writersPerNode*len(g.Nodes)), g.tick)
	g.wroteAt = g.now
	g.invoked = 0
	g.writes++
	key := g.refused
	g.refused = ""
	if key == "" {
		key = "k" + strconv.FormatInt(firstSingleKey+g.keys, 10)
		g.keys++
	}
	return workloads.Op{F: register.Write, Key: key, Value: histories.Int(g.writes)}
}

// keyToRead returns the key that a reader reads now, or "".
func (g *withExtra) keyToRead(thread int) string {
	isNew := g.latest != g.lastRead[thread]
	switch {
	case g.othersAreIdle():
		return ""
	case !isNew && len(g.unread) > 0:
		return g.unread[thread%len(g.unread)]
	case isNew || g.othersWait():
		g.lastRead[thread] = g.latest
		return g.latest
	}
	return ""
}

func (g *withExtra) Completed(op histories.Operation) {
	invoked := g.open[op.Process]
	delete(g.open, op.Process)
	g.noteCrashes()
	succeeded := op.Type == histories.OK
	isAcknowledged := succeeded && op.F != register.Read
	if isAcknowledged {
		g.recent = withLast(g.recent, op.Key, maxRecentKeys)
	}
	if succeeded && !op.Stale && invoked.crashes == g.crashes {
		g.unread = without(g.unread, op.Key)
	}
	if invoked.thread < g.Clients {
		if isAcknowledged {
			g.ackedAt = op.Return
		}
		g.ordinary.Completed(op)
	} else if writer := g.writerOf(invoked.thread); writer >= 0 {
		g.completedWrite(writer, op.Key, op.Type)
	}
}

func (g *withExtra) completedWrite(writer int, key string, result histories.Type) {
	if result == histories.Fail {
		g.refused = key
	}
	if result != histories.OK {
		if writer == g.turn {
			g.passAt = g.wroteAt + g.tick
		}
		return
	}
	if g.hasMoved && g.latest != "" {
		g.final = withLast(withLast(g.final, g.latest, maxFinalKeys), key, maxFinalKeys)
	}
	g.latest = key
	g.turn = writer
	g.passAt = never
	g.hasMoved = false
}

// Final returns the ordinary final reads, and then those of some keys that were written once.
func (g *withExtra) Final() []workloads.Op {
	reads := g.ordinary.Final()
	if g.latest == "" {
		return reads
	}
	for _, key := range withLast(slices.Clone(g.final), g.latest, maxFinalKeys) {
		reads = append(reads, workloads.Op{F: register.Read, Key: key, Final: true})
	}
	return reads
}

// withLast moves or adds a key to the end of a list, and returns the last ones.
func withLast(keys []string, key string, most int) []string {
	keys = append(without(keys, key), key)
	return keys[max(0, len(keys)-most):]
}

func without(keys []string, key string) []string {
	return slices.DeleteFunc(keys, func(other string) bool { return other == key })
}
