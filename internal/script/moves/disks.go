package moves

import "time"

// Disks makes the storage of a node slow, or lets it fail. Such a fault takes effect only when the node uses its disk,
// so some of these moves also write.
type Disks struct {
	core    *core
	faults  *Faults
	links   *Links
	clients *Clients
}

// Trap is a fault of a disk that waits for an operation which later moves cause.
type Trap struct {
	*Fault
	// expires is when the nemesis stops looking for that operation. If another fault is active then, it reports an
	// effect although no operation was affected.
	expires time.Duration
}

// diskFaultDelay is how long a script waits for a fault of a disk to be installed, in elections. The fault reports
// nothing until it affects an operation, so there is no event to wait for.
const diskFaultDelay = 0.05

// maxSyncDelay is the longest delay that the nemesis accepts for [SlowSync].
const maxSyncDelay = time.Minute

// SetTrap begins a fault of a node's disk, which waits for its operation for the time of some elections.
func (s *Disks) SetTrap(kind Kind, node string, elections float64) Trap {
	const (
		minPatience = time.Second     // Even if elections are fast, the later moves need time to cause the operation.
		maxPatience = 9 * time.Second // The fault "disk" accepts no longer patience.
	)
	patience := min(max(s.core.timeOf(elections), minPatience), maxPatience).Round(time.Millisecond)
	expires := s.core.now() + patience
	f := s.faults.begin(kind.With("patience", patience), []string{node})
	s.core.Wait(diskFaultDelay)
	return Trap{Fault: f, expires: expires}
}

// Affected observes that a trap has affected an operation.
func (s *Disks) Affected(t Trap) Observation {
	if state := s.faults.stateOf(t.Fault); !state.effective || state.since >= t.expires {
		return Hidden("the disk of %s saw no %s that the fault could affect", t.nodes[0], t.kind.params["on"])
	}
	return s.faults.TookEffect(t.Fault)
}

// Wipe restarts a single node without its data. The other nodes for which it stands keep theirs, because a system
// promises to survive only one empty node.
func (s *Disks) Wipe(node string) *Fault {
	f := s.faults.beginOn(Wipe, []string{node})
	s.faults.awaitEffect(f)
	s.core.cluster.Callers.Close(node)
	return f
}

// InjectAtWrite is [Faults.Inject] for a fault of a disk, which takes effect only while the leader gets writes.
func (s *Disks) InjectAtWrite(kind Kind, node, leader string) *Fault {
	f := s.faults.begin(kind, []string{node})
	s.writeUntilDecided(f, leader)
	s.faults.awaitEffect(f)
	return f
}

// InjectAtConnect is [Disks.InjectAtWrite] for a node that is isolated. It connects all nodes when the fault has
// begun, so that the fault meets the node while it catches up.
func (s *Disks) InjectAtConnect(kind Kind, node, leader string) *Fault {
	// The node catches up only once, so the fault must be installed by then. The node stays isolated meanwhile, so it
	// does no harm to wait longer than usual.
	const installTime = 2 * diskFaultDelay
	f := s.faults.begin(kind, []string{node})
	s.core.Wait(installTime)
	s.links.Connect(s.core.cluster.Nodes...)
	s.writeUntilDecided(f, leader)
	s.faults.awaitEffect(f)
	return f
}

// InjectInElection is like [Disks.InjectAtWrite] for a fault that kills the node at a write or an fsync. The node must
// be about to hold an election with other. If the election has too few disk operations, the fault strikes at the
// entries that follow it.
func (s *Disks) InjectInElection(kind Kind, node, other string) *Fault {
	const (
		patience = 4 * time.Second // The fault "kill-at" accepts no longer patience.
		// Writes are offered several times in each election, so that the winner soon has entries to store. If elections
		// are slow, they are offered more often than that, so that enough of them fall within the patience.
		intervalInElections = 0.25
		maxInterval         = patience / 16
	)

	// If elections are slow, begin so late that half of the patience is left when the election is due.
	halfPatienceInElections := float64(patience/2) / float64(s.core.cluster.Election)
	s.core.Wait(max(0, 1-halfPatienceInElections))
	f := s.faults.begin(kind.With("patience", patience), []string{node})

	// Either node may win, so both get writes.
	interval := min(s.core.timeOf(intervalInElections), maxInterval)
	s.repeatUntilDecided(f, interval, func() { s.clients.Offer(node, other) })
	s.faults.awaitEffect(f)
	return f
}

// writeUntilDecided writes at the leader until a fault has taken effect or has missed.
func (s *Disks) writeUntilDecided(f *Fault, leader string) {
	// With longer intervals, the patience of the fault could end before the node has used its disk often enough.
	// Shorter ones would pile up open requests while the disk is slow.
	const intervalInElections, maxInterval = 0.1, 100 * time.Millisecond
	interval := min(s.core.timeOf(intervalInElections), maxInterval)
	s.repeatUntilDecided(f, interval, func() { s.clients.sendAll(write, leader, s.clients.newKeys(batchSize)) })
}

// repeatUntilDecided calls send after each interval, until the fault has taken effect, has missed, or has timed out.
func (s *Disks) repeatUntilDecided(f *Fault, interval time.Duration, send func()) {
	end := s.core.now() + s.core.faultLimit()
	for s.core.isActive() && s.core.now() < end {
		if s.core.await(interval, f.isDecided) {
			return
		}
		send()
	}
}

// SlowDown makes the fsyncs of a node so slow that a script can cut its power between a premature acknowledgement and
// the end of the fsync. It writes at the leader until the node calls fsync. If the node never does, the script
// continues all the same, because each of its acknowledgements is then premature.
func (s *Disks) SlowDown(node, leader string) *Fault {
	f := s.beginSlowSyncs(node)
	s.writeUntilDecided(f, leader)
	if s.core.holdsNow(func() bool { return f.effective }) {
		s.core.tell(f.kind.begins, node)
	} else {
		s.core.tell("%s gets writes, but no fsync of it is seen", node)
	}
	return f
}

// SlowDownSoon is like [Disks.SlowDown], but makes no writes, so the fault takes effect at the next fsync.
func (s *Disks) SlowDownSoon(node string) *Fault {
	f := s.beginSlowSyncs(node)
	s.core.Wait(diskFaultDelay)
	s.core.tell(f.kind.begins, node)
	return f
}

// beginSlowSyncs begins to delay each fsync of a node by [Disks.SyncDelay]. It does not wait.
func (s *Disks) beginSlowSyncs(node string) *Fault {
	return s.faults.begin(SlowSync.With("delay", s.SyncDelay()), []string{node})
}

// Stall lets each further fsync of a node take the time of an election, or a minute if that is shorter.
func (s *Disks) Stall(node string) *Fault {
	f := s.faults.begin(SlowSync.With("delay", min(s.core.timeOf(1), maxSyncDelay)), []string{node})
	s.core.tell("each fsync of %s takes the time of an election", node)
	return f
}

// StallOnce lets a number of fsyncs of a node pass, and holds the next one until the fault is ended, or for a minute at
// most.
func (s *Disks) StallOnce(node string, after int) *Fault {
	f := s.faults.begin(SlowSync.With("delay", maxSyncDelay).With("after", after).With("count", 1), []string{node})
	s.core.Wait(diskFaultDelay)
	s.core.tell("one of the next fsyncs of %s stalls", node)
	return f
}

// SyncDelay returns how much longer an fsync takes after [Disks.SlowDown].
func (s *Disks) SyncDelay() time.Duration {
	// With a shorter delay, the fsync could end before a script has cut the power. With a longer one, a few fsyncs in
	// a row could let a timeout of the system expire.
	const delayInElections, maxDelay = 0.15, 200 * time.Millisecond
	return min(s.core.timeOf(delayInElections), maxDelay)
}

// WaitForSyncs lets the time of a number of slow fsyncs pass.
func (s *Disks) WaitForSyncs(count float64) {
	s.core.Wait(count * float64(s.SyncDelay()) / float64(s.core.cluster.Election))
}
