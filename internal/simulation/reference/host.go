package reference

import (
	"cmp"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/raftnode/disk"
	"github.com/capsize-raft/capsize/raftnode/files"
	"github.com/capsize-raft/capsize/raftnode/files/crashfs"
	"github.com/capsize-raft/capsize/raftnode/persist"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/raftnode/trace"
)

// host is a machine with a disk, on which the process of a node runs.
type host struct {
	cluster *cluster
	number  int // from 0
	name    string
	member  replica.Member // its ID is 0 while the host has no data and is no member
	disk    *badDisk
	sync    time.Duration // average duration of a sync
	wires   []*wire       // to the other hosts, by number
	process *process      // nil while none runs
	wanted  bool          // the process is to run: no fault has killed it
	paused  bool
	rate    float64 // of the clock for time-outs; 1 is right
	ticks   int     // changes with the rate and at a pause, which begin a new sequence of ticks
	log     *journal
	flips   map[string]flip  // that the node has not started with, by the mark of their step
	place   place            // in the cluster
	status  histories.Status // as last observed
	conf    trace.Conf       // that its node has last applied
	opened  *disk.Disk       // of the latest process, whose storages have what it takes for durable; nil: none has run
	parked  []func()         // send the late messages that wait for a turning point of its node
	point   crashPoint       // of the latest operation on the disk
}

// The node's own defaults, as of package internal/programs/raftnode.
const (
	tick           = 25 * time.Millisecond
	electionTicks  = 20
	heartbeatTicks = 2
	maxTicksAtOnce = 3 // after a pause, see package server
)

func newHost(c *cluster, number int, member replica.Member) *host {
	h := &host{
		cluster: c, number: number, name: member.Name, member: member, rate: 1, wanted: true,
		disk: &badDisk{FS: crashfs.New(c.random.Uint64()), cluster: c},
		sync: c.conditions.sync, log: newJournal(c, member.Name), flips: make(map[string]flip),
	}
	h.disk.before = h.beforeOperation
	if number == c.conditions.slow {
		h.sync = c.conditions.slowSync
	}
	for _, other := range c.options.Nodes {
		h.wires = append(h.wires, c.wire(h.name, other))
	}
	return h
}

// process is a running node. Like package server it handles what has arrived, and then the replica's output.
type process struct {
	host     *host
	disk     *disk.Disk
	groups   *replica.Groups
	replica  *replica.Replica // of group 0, for what only a single group can do
	ended    bool
	silenced bool // a power failure has taken the messages that were on their way

	inbox   []func() error // arrived while the process was paused or busy
	running bool           // in handle
	waking  bool           // will handle the inbox when it is no longer busy
	busy    time.Duration

	writing   bool
	installed bool   // the records that are being synced install a snapshot
	synced    func() // passes the end of a sync to the process
	written   uint64 // number of the last write in the log
	queue     []persist.Job
	tail      tail
	persisted uint64              // number of the last write that the replica knows to be durable
	durable   uint64              // number of the last durable write
	saving    []*replica.Snapshot // by group
	receiving func(arrived bool)  // notifies the sender of the snapshot that is being received; nil: none is

	lastRequest uint64
	waiting     map[uint64]request
	ticks       int // of the replica
	checked     int // the tick at which the requests were last checked
}

// request is an unanswered request. The replica must answer it at the tick due, at the latest.
type request struct {
	answer func(replica.Reply, error)
	due    int
}

// dataDir is the directory of a node's data.
const dataDir = "data"

// start starts the host's node on its disk, unless it runs or the host is no member.
func (h *host) start() {
	c := h.cluster
	if h.process != nil || h.member.ID == 0 {
		return
	}
	h.disk.failed = len(h.flips) > 0 // it may refuse to start
	p := &process{host: h, busy: c.now, waiting: make(map[uint64]request)}
	p.synced = p.inputOf(p.finishSync)
	config := h.replicaConfig()
	config.Trace = true
	h.guard(func() (err error) {
		p.disk, p.groups, err = persist.OpenGroups(h.diskOptions(h.disk), config)
		return err
	})
	if p.groups == nil {
		return
	}
	p.replica, p.saving = p.groups.Replica(0), make([]*replica.Snapshot, p.groups.Len())
	h.log.open(h.member, p.disk.Incarnation())
	h.process = p
	h.opened = p.disk
	clear(h.flips)
	h.tick(0)
}

func (h *host) diskOptions(fs files.FS) disk.Options {
	c := h.cluster
	return disk.Options{
		FS: fs, Dir: dataDir, Cluster: "simulation", Node: h.member.ID, SegmentBytes: c.conditions.segment,
		AllocateBytes: c.conditions.allocate, Groups: c.options.Groups.Count,
	}
}

func (h *host) replicaConfig() replica.Config {
	c := h.cluster
	config := replica.Config{
		ID: h.member.ID, ElectionTick: c.conditions.election, HeartbeatTick: heartbeatTicks, Seed: c.options.Seed,
		SnapshotEntries: c.conditions.snapshot, KeepEntries: c.conditions.keep, MessageBytes: c.conditions.message,
		Limits: c.conditions.limits,
	}
	if h.member.ID <= uint64(len(c.first)) {
		config.Members = c.first
	}
	return config
}

// guard performs a step of a node. After an error that a fault of the disk explains the process exits; after
// another one, or a panic, the simulation ends.
func (h *host) guard(step func() error) {
	defer func() {
		if problem := recover(); problem != nil {
			h.exit(fmt.Errorf("panic: %v", problem))
			h.cluster.fail(h.name, fmt.Sprintf("panic: %v\n%s", problem, debug.Stack()))
		}
	}()
	if err := step(); err != nil {
		h.exit(err)
		if !h.disk.failed {
			h.cluster.fail(h.name, err)
		}
	}
}

// tick begins a new sequence of ticks, after a number of them at once.
func (h *host) tick(missed int) {
	h.ticks++
	sequence := h.ticks
	if h.process == nil || h.paused {
		return
	}
	h.process.input(func() error {
		for range missed {
			h.process.tick()
		}
		return nil
	})
	if h.rate <= 0 {
		return
	}
	interval := time.Duration(float64(tick) / h.rate)
	p := h.process
	if p == nil {
		return // it has exited
	}
	once := p.inputOf(func() error { p.tick(); return nil })
	var next func()
	next = func() {
		if !p.ended && h.ticks == sequence {
			once()
			h.cluster.after(interval, next)
		}
	}
	h.cluster.after(interval, next)
}

func (p *process) tick() {
	p.ticks++
	p.groups.Tick()
	p.groups.TakeSnapshots(p.disk.Pinning())
}

// pause stops the process, or lets it continue. What arrives meanwhile waits.
func (h *host) pause(paused bool) {
	h.paused = paused
	h.tick(maxTicksAtOnce)
}

// setRate changes how fast the clock for time-outs runs.
func (h *host) setRate(rate float64) {
	h.rate = rate
	h.tick(0)
}

// busyFor is the average time that a node needs for its input. What arrives meanwhile is handled together.
const busyFor = 20 * time.Microsecond

// input passes input to the process, which handles it at once unless it is busy or paused.
func (p *process) input(do func() error) {
	if !p.ended {
		p.inbox = append(p.inbox, do)
		p.wake()
	}
}

// inputOf returns a function that passes the same input at each call.
func (p *process) inputOf(do func() error) func() { return func() { p.input(do) } }

func (p *process) wake() {
	c := p.host.cluster
	switch {
	case p.host.paused || p.running || p.waking:
	case c.now >= p.busy:
		p.handle()
	default:
		p.waking = true
		c.at(p.busy, func() {
			p.waking = false
			if !p.host.paused && !p.ended {
				p.handle()
			}
		})
	}
}

// handle handles the inbox and the output that follows.
func (p *process) handle() {
	c := p.host.cluster
	p.running = true
	p.host.guard(func() error {
		for i := 0; i < len(p.inbox); i++ {
			if err := p.inbox[i](); err != nil {
				return err
			}
		}
		clear(p.inbox)
		p.inbox = p.inbox[:0]
		return p.processOutput()
	})
	p.running = false
	p.busy = c.now + busyFor
	if c.chance(2000) {
		p.busy += c.around(10 * time.Millisecond) // the machine had other work
	}
	if len(p.inbox) > 0 && !p.ended {
		p.wake()
	}
}

// processOutput processes the replica's output, in the order of package server.
func (p *process) processOutput() error {
	p.finishWrites()
	for p.groups.HasOutput() {
		out := p.groups.Output()
		if err := p.groups.Err(); err != nil {
			return err
		}
		if out.Members != nil {
			p.host.log.name(out.Members)
		}
		if err := p.host.log.write(out.Events); err != nil {
			return err
		}
		for _, write := range out.Writes {
			p.queue = append(p.queue, persist.Job{Write: write})
			if p.host.cluster.conditions.extraAppends > 0 {
				p.tail.follow(write)
			}
		}
		if err := p.write(); err != nil {
			return err
		}
		p.finishWrites()
		for i := range out.Messages {
			m := &out.Messages[i]
			p.host.send(m)
			if m.Type == raft.MsgHeartbeat {
				p.sendExtraAppend(m)
			}
		}
		for _, m := range out.SendSnapshots {
			p.sendSnapshot(out.Group, m)
		}
		if out.SaveSnapshot != nil {
			p.saveSnapshot(out.Group, out.SaveSnapshot)
		}
		if out.Compact > 0 {
			index := out.Compact
			p.queue = append(p.queue, persist.Job{Do: func(d *disk.Disk) error { return d.Compact(index) }})
		}
		for _, reply := range out.Replies {
			asked, waits := p.waiting[reply.ID]
			if !waits {
				return fmt.Errorf("a second answer to request %d: %+v", reply.ID, reply)
			}
			delete(p.waiting, reply.ID)
			asked.answer(reply, nil)
		}
		p.groups.Recycle(out)
	}
	for _, packet := range p.groups.Packets() {
		p.host.sendPacket(packet)
	}
	return cmp.Or(p.groups.Err(), p.checkRequests())
}

// checkRequests returns an error if a request has no answer at its deadline. It looks once a second.
func (p *process) checkRequests() error {
	if p.ticks < p.checked+int(time.Second/tick) {
		return nil
	}
	p.checked = p.ticks
	for _, asked := range p.waiting {
		if asked.due < p.ticks {
			return errors.New("a request has no answer at its deadline")
		}
	}
	return nil
}

// request passes a client's request to the replica. answer is called once: with the reply, or with an error if the
// process ends before.
func (p *process) request(q replica.Request, answer func(replica.Reply, error)) {
	p.lastRequest++
	q.ID = p.lastRequest
	p.waiting[q.ID] = request{answer, p.ticks + q.Ticks}
	p.groups.Request(q)
}

// ask passes a request to the host's node, if the node runs, and ignores the answer.
func (h *host) ask(q replica.Request) {
	if p := h.process; p != nil {
		q.Ticks = electionTicks
		p.input(func() error {
			p.request(q, func(replica.Reply, error) {})
			return nil
		})
	}
}
