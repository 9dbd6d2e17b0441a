package agent

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/faults/damage"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/limits"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

// kinds are the types of requests, each with that of its answer.
var kinds = byName(
	kind[Hello, HelloReply]{}, kind[Ping, struct{}]{}, kind[Survey, SurveyReply]{}, kind[Bye, struct{}]{},
	kind[Start, StartReply]{}, kind[Signal, SignalReply]{}, kind[Running, RunningReply]{}, kind[Run, RunReply]{},
	kind[Lines, LinesReply]{}, kind[Dying, DyingReply]{}, kind[Serving, struct{}]{}, kind[LogCut, LogCutReply]{},
	kind[Limits, LimitsReply]{}, kind[Clock, ClockReply]{}, kind[HostClocks, HostClocksReply]{},
	kind[Disk, DiskReply]{}, kind[PowerFail, PowerFailReply]{}, kind[KillAt, KillAtReply]{},
	kind[Damage, DamageReply]{}, kind[Aside, AsideReply]{}, kind[Storage, StorageReport]{},
	kind[Block, BlockReply]{}, kind[Shape, ShapeReply]{}, kind[Linked, LinkedReply]{}, kind[Reset, ResetReply]{},
	kind[Probe, struct{}]{}, kind[Arrived, ArrivedReply]{}, kind[Addresses, AddressesReply]{},
	kind[Moved, struct{}]{}, kind[Resolve, ResolveReply]{}, kind[Deposit, struct{}]{},
	kind[Keys, keyscan.Report]{},
)

func byName(kinds ...decoder) map[string]decoder {
	names := make(map[string]decoder)
	for _, kind := range kinds {
		names[kind.name()] = kind
	}
	return names
}

func (Ping) handle(*agent, uint64) (struct{}, error) { return struct{}{}, nil }

func (b Bye) handle(a *agent, _ uint64) (struct{}, error) {
	return struct{}{}, a.heal(b.Stop, byeTimeout)
}

func (l Limits) handle(a *agent, _ uint64) (LimitsReply, error) {
	if err := a.supervisor.checkReach(l.Process); err != nil && l.Limit != (limits.Limit{}) {
		return LimitsReply{}, err
	}
	return a.limits.set(l)
}

func (c Clock) handle(a *agent, _ uint64) (ClockReply, error) {
	if err := a.supervisor.checkReach(c.Process); err != nil && len(c.Layers) > 0 {
		return ClockReply{}, err
	}
	return a.clocks.set(c)
}

func (c HostClocks) handle(a *agent, _ uint64) (HostClocksReply, error) { return a.hostClock.set(c) }

func (r Run) handle(a *agent, _ uint64) (RunReply, error) { return a.supervisor.beside(a.ctx, r) }

func (d Disk) handle(a *agent, _ uint64) (DiskReply, error) { return a.disks.set(a.ctx, d) }

func (s Shape) handle(a *agent, id uint64) (ShapeReply, error) { return a.packets.shape(id, s.Pairs) }

func (Linked) handle(a *agent, _ uint64) (LinkedReply, error) {
	return LinkedReply{a.barrier.used()}, nil
}

func (r Running) handle(a *agent, _ uint64) (RunningReply, error) {
	var reply RunningReply
	if l := a.supervisor.running(r.Process); l != nil {
		reply.Pid = l.Main().Pid
		reply.Program, _ = os.Readlink(fmt.Sprintf("/proc/%d/exe", reply.Pid)) // it may have ended meanwhile
	}
	return reply, nil
}

func (s Serving) handle(a *agent, _ uint64) (struct{}, error) {
	p, err := a.supervisor.find(s.Process, false)
	if err != nil {
		return struct{}{}, err
	}
	p.mu.Lock()
	p.ports = s.Ports
	p.mu.Unlock()
	if l := p.current(); l != nil {
		l.FindServers(s.Ports)
	}
	return struct{}{}, nil
}

func (c LogCut) handle(a *agent, _ uint64) (LogCutReply, error) {
	p, err := a.supervisor.find(c.Process, false)
	if err != nil {
		return LogCutReply{}, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return LogCutReply{Bytes: p.cut.Bytes, Head: logfile.HeadSize, Matches: p.cut.Matches, Lost: p.cut.Lost}, nil
}

func (h Hello) handle(a *agent, _ uint64) (HelloReply, error) {
	if a.hello != nil {
		return HelloReply{}, fmt.Errorf("this agent serves run %s already", a.hello.Run)
	}
	arrived := newArrivals(h.Peers)
	barrier, mechanism, err := newBarrier(&h, arrived)
	if err != nil {
		return HelloReply{}, err
	}
	if self := h.Peers[h.Node]; len(h.Links) == 0 && self.Probe != "" {
		if a.listener, err = listenProbes(self.Probe, arrived); err != nil {
			return HelloReply{}, errors.Join(err, barrier.close())
		}
	}
	a.hello, a.arrived, a.barrier, a.peers = &h, arrived, barrier, h.Peers
	a.partitions = faultspec.Ability{Name: faultspec.Partitions, How: mechanism}
	a.clients = faultspec.Ability{Name: faultspec.Clients, How: mechanism}
	if why, none := strings.CutPrefix(mechanism, "none: "); none {
		a.partitions = faultspec.Ability{Name: faultspec.Partitions, Why: why}
	}
	if err := barrier.clients(); err != nil {
		a.clients = faultspec.Ability{Name: faultspec.Clients, Why: err.Error()}
	}
	a.tools = a.newTools()
	a.supervisor = a.newSupervisor()
	return HelloReply{Version: Version, Pid: os.Getpid(), Links: mechanism}, a.noteTables()
}

const tablesKey = "tables"

// noteTables leaves the tables to the guardian that the kernel would not remove. They affect no packet yet.
func (a *agent) noteTables() error {
	var names []string
	if f, ok := a.barrier.(kernelBarrier); ok {
		names = append(names, f.leftover())
	}
	if a.packets.shaper != nil {
		names = append(names, a.packets.shaper.Leftover())
	}
	if names = slices.DeleteFunc(names, func(name string) bool { return name == "" }); len(names) == 0 {
		return nil
	}
	return a.journal.begin(tablesKey, Undo{Tables: &names})
}

func (Survey) handle(a *agent, _ uint64) (SurveyReply, error) {
	abilities := []faultspec.Ability{
		{Name: Processes, How: "signals of the parent process"}, {Name: faultspec.DataFiles, How: "files of the run"},
		a.partitions, a.clients,
	}
	for _, tool := range a.tools {
		abilities = append(abilities, tool.survey(a.ctx)...)
	}
	return SurveyReply{abilities}, nil
}

// The process starts with the faults that are active for it.
func (s Start) handle(a *agent, _ uint64) (StartReply, error) {
	if err := a.hello.placeFiles(); err != nil {
		return StartReply{}, err
	}
	a.trackers.starting(a.hello.Dir, s.Process)
	if err := a.disks.starting(a.ctx, s.Process); err != nil {
		return StartReply{}, err
	}
	program, err := a.supervisor.start(a.ctx, s.Process)
	if err != nil {
		return StartReply{}, err
	}
	if b, ok := a.barrier.(*proxyBarrier); ok {
		b.proxy.Started()
	}
	return StartReply{program.First.Pid}, a.started(a.ctx, s.Process, program)
}

func (s Signal) handle(a *agent, _ uint64) (SignalReply, error) {
	missed := a.supervisor.checkReach(s.Process) // the signal is sent anyway, so that healing it works as usual
	reply, err := a.limits.aroundSignal(s, func() (SignalReply, error) { return a.supervisor.signal(a.ctx, s) })
	if err == nil && s.Signal != "cont" {
		err = missed
	}
	return reply, err
}

func (p PowerFail) handle(a *agent, _ uint64) (reply PowerFailReply, err error) {
	a.trackers.measure(p.Process)
	err = a.supervisor.whileDown(a.ctx, p.Process, func() (err error) {
		reply, err = a.disks.powerFail(a.ctx, p)
		return err
	})
	return reply, err
}

func (k KillAt) handle(a *agent, _ uint64) (KillAtReply, error) {
	a.trackers.measure(k.Process)
	return a.disks.killAt(a.ctx, k, func() (SignalReply, error) {
		return a.supervisor.signal(a.ctx, Signal{Process: k.Process, Signal: "kill"})
	})
}

func (d Damage) handle(a *agent, _ uint64) (reply DamageReply, err error) {
	do := func() (err error) {
		reply, err = damageFiles(a.hello, d)
		return err
	}
	if d.Kind == damage.Keep {
		return reply, do()
	}
	return reply, a.bared(d.Process, do)
}

func (d Aside) handle(a *agent, _ uint64) (reply AsideReply, err error) {
	err = a.bared(d.Process, func() (err error) {
		if a.hello.isFixedData(d.Dir) {
			return emptyDirectory(d.Dir)
		}
		reply.To, err = moveAside(a.hello.Dir, d.Dir)
		return err
	})
	return reply, err
}

// bared calls do while a process does not run and no layer covers its data.
func (a *agent) bared(process string, do func() error) error {
	a.trackers.measure(process)
	return a.supervisor.whileDown(a.ctx, process, func() error { return a.disks.bared(a.ctx, process, do) })
}

func (b Block) handle(a *agent, id uint64) (BlockReply, error) {
	for _, pair := range b.Pairs {
		for _, name := range []string{pair.From, pair.To} {
			if _, known := a.hello.Peers[name]; !known && name != clusters.Client {
				return BlockReply{}, fmt.Errorf("block %s to %s: unknown node %q", pair.From, pair.To, name)
			}
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if id < a.lastBlock {
		return BlockReply{}, fmt.Errorf("block: overtaken by request %d", a.lastBlock)
	}
	dropped, err := a.barrier.block(b.Pairs)
	if err == nil {
		a.lastBlock = id
	}
	return BlockReply{dropped}, err
}

func (p Probe) handle(a *agent, _ uint64) (struct{}, error) {
	a.mu.Lock()
	peers := a.peers
	a.mu.Unlock()
	err := p.send(a.hello.Node, peers)
	if p.Client != "" {
		a.mu.Lock()
		defer a.mu.Unlock()
		if failed := a.barrier.answer(p.Client, EncodeProbe(p.Nonce, a.hello.Node)); failed != nil {
			err = errors.Join(err, fmt.Errorf("probe from %s to clients at %s: %w", a.hello.Node, p.Client, failed))
		}
	}
	return struct{}{}, err
}

func (r Arrived) handle(a *agent, _ uint64) (ArrivedReply, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	dropped, err := a.barrier.dropped()
	reply := ArrivedReply{From: a.arrived.from(r.Nonce), Dropped: dropped}
	if f, ok := a.barrier.(kernelBarrier); ok && r.TCP && err == nil {
		reply.Knocks, err = f.knocked()
	}
	return reply, err
}
