package tree

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/procstat"
)

const (
	checkPeriod  = 50 * time.Millisecond // between two checks whether the servers run
	searchPeriod = time.Second           // between two searches for servers that are not known yet
	// What is left of a program after its server has exited gets this much time, because a wrapper may pass on the last
	// lines of the log. It gets more after a request to exit, because a wrapper may clean up then.
	crashGrace = 500 * time.Millisecond
	stopGrace  = 2 * time.Second
)

// Spec tells a keeper what to start.
type Spec struct {
	Argv, Env []string // Env is added to the environment of this process
	Dir       string
	Log       string // an existing file, to which the output is appended
	User      string // see [clusters.Process]
	Disk      string // the mountpoint of the disk layer that must learn of each sync and syncfs; empty: none
	HookClock bool   // hook the clocks of the first process before its first instruction
	Leash     bool   // kill the program when this process ends, even by SIGKILL
	Keep      []clusters.LogRule
	Secrets   []string // hidden in the log
	Readers   []clusters.LogReader
}

// report is a message of a keeper. The first one has the first process or an error, the last one has Cut, and each of
// the others has a child that has ended.
type report struct {
	Process Process
	Status  syscall.WaitStatus
	Error   string
	Cut     *logfile.Cut
}

// Program is a running tree of processes. Its methods may be called concurrently.
//
// A program ends when its first process fails, when one of its servers exits (see [Program.FindServers]), or when no
// process is left. What remains of it is then killed. A first process that exits with status 0 and leaves others behind
// has started a daemon, so the program continues.
type Program struct {
	Root  Process // the keeper
	First Process // the process of the command line

	ended  chan struct{}
	result Result  // valid when ended is closed
	spare  *keeper // likewise; nil if the keeper has exited

	mu          sync.Mutex
	servers     []*server
	ports       []int     // of the servers
	searched    time.Time // for the servers, the last time
	foreignPort int
	first       *syscall.WaitStatus // how the first process ended
	firstEnded  time.Time
	orphan      *syscall.WaitStatus // of the last process that ended after the first one
	asked       bool                // to exit
	signal      syscall.Signal      // with which it was asked; 0 if by other means
	told        []Process           // have received that signal
	phase       phase
}

// phase says whether the members of a program are killed, and why. It changes at most once.
type phase int

const (
	living phase = iota
	over         // the program has ended on its own, and what is left of it is killed
	killed       // by a call of Kill, before the program had ended
)

// Result describes the end of a program.
type Result struct {
	// Status is that of the server, or else that of the first process. It is nil if it is unknown, which happens when a
	// wrapper reaps the server and keeps running.
	Status *syscall.WaitStatus
	Cut    logfile.Cut
	// KeeperLost means that the keeper was killed, so that the end is no fault of the program, and parts of it may run.
	KeeperLost bool
}

// Start starts a program under one of the spare keepers, or else under a new one. With nil for spares, the keeper exits
// with the program.
func Start(spec Spec, spares *Spares) (*Program, error) {
	k, err := spares.take()
	if err != nil {
		return nil, err
	}
	var started report
	err = json.NewEncoder(k.specs).Encode(spec)
	if err == nil {
		err = k.reports.Decode(&started)
	}
	if err != nil {
		started.Error = fmt.Sprintf("its keeper does not answer: %v", err)
	}
	if started.Error != "" {
		return nil, errors.Join(errors.New(started.Error), k.dismiss())
	}
	p := &Program{Root: k.Process, First: started.Process, ended: make(chan struct{})}
	go p.follow(k, spares != nil) // ends with the program, which may outlive the agent
	return p, nil
}

// follow handles the reports of the keeper until the last one.
func (p *Program) follow(k *keeper, keepsKeeper bool) {
	reports := make(chan report)
	go func() {
		defer close(reports)
		for r := (report{}); k.reports.Decode(&r) == nil; r = (report{}) {
			reports <- r
			if r.Cut != nil {
				return
			}
		}
	}()
	period := checkPeriod
	var cut *logfile.Cut
	for open := true; open; {
		var r report
		select {
		case r, open = <-reports:
		case <-time.After(period):
		}
		if r.Cut != nil {
			cut = r.Cut
		}
		p.mu.Lock()
		p.reaped(r.Process.Pid, r.Status)
		p.check()
		period = p.nextCheck()
		p.mu.Unlock()
	}
	if keepsKeeper && cut != nil {
		p.spare = k
	} else {
		_ = k.dismiss() // its reports have the result
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.result = Result{Status: p.status(), KeeperLost: cut == nil}
	if cut != nil {
		p.result.Cut = *cut
	}
	for _, s := range p.servers {
		s.release()
		_ = signalEach(s.Members(), syscall.SIGKILL) // there are some only if the keeper was lost
	}
	p.servers = nil
	if p.phase == living {
		p.phase = over
	}
	close(p.ended)
}

// nextCheck returns the time until the next check. Most programs are one process, whose end the keeper reports at once.
// The caller holds p.mu.
func (p *Program) nextCheck() time.Duration {
	if p.phase == living && p.first == nil && len(p.servers) == 1 && p.servers[0].Process == p.First {
		return searchPeriod
	}
	return checkPeriod
}

// reaped records the end of a child of the keeper. The caller holds p.mu, as for the next three methods.
func (p *Program) reaped(pid int, status syscall.WaitStatus) {
	switch {
	case pid == 0:
		return
	case p.first != nil:
		p.orphan = &status
	case pid == p.First.Pid:
		p.first = &status
		p.firstEnded = time.Now()
	}
	for _, s := range p.servers {
		if s.Pid == pid && s.status == nil {
			s.status = &status
		}
	}
}

// check kills what is left of a program that has ended.
func (p *Program) check() {
	if time.Since(p.searched) > searchPeriod {
		p.findServers()
	}
	if p.phase == living && p.isOver() {
		p.phase = over
	}
	if p.phase != living {
		_ = signalEach(p.Root.Members(), syscall.SIGKILL) // Kill reports what cannot be reached
		return
	}
	if p.signal == 0 || p.first == nil || len(p.servers) > 0 {
		return
	}
	for _, member := range p.Root.Members() { // a wrapper may have started it just before the signal ended the wrapper
		if s, _ := procstat.Read(member.Pid); s.Parent == p.Root.Pid && !slices.Contains(p.told, member) {
			p.told = append(p.told, member)
			_ = signalEach([]Process{member}, p.signal) // the caller of Ask notices that the program still runs
		}
	}
}

// isOver reports whether the program has ended, although some of its processes may run.
func (p *Program) isOver() bool {
	running := 0
	last := time.Time{}
	for i, s := range p.servers {
		s.update()
		if s.ended.IsZero() {
			running++
			continue
		}
		if s.ended.After(last) {
			last = s.ended
		}
		settled := time.Since(s.ended) > crashGrace || s.Process == p.First && s.status != nil
		if p.asked || !settled {
			continue
		}
		heir := s.heir(p.Root)
		if heir == nil {
			return true
		}
		s.release()
		p.servers[i] = heir
	}
	if p.asked {
		return len(p.servers) > 0 && running == 0 && (p.first != nil || time.Since(last) > stopGrace)
	}
	return p.first != nil && !isSuccess(*p.first)
}

func isSuccess(status syscall.WaitStatus) bool { return status.Exited() && status.ExitStatus() == 0 }

// status returns how the program ended.
func (p *Program) status() *syscall.WaitStatus {
	var exited *server // the one that exited first
	for _, s := range p.servers {
		if !s.ended.IsZero() && (exited == nil || s.ended.Before(exited.ended)) {
			exited = s
		}
	}
	switch {
	case exited != nil && exited.exitStatus() != nil:
		return exited.exitStatus()
	case exited != nil && (p.phase == killed || p.firstEnded.Sub(exited.ended).Abs() >= crashGrace):
		return nil // the status of the first process is not that of the server
	case exited != nil, p.first == nil, p.orphan == nil, !isSuccess(*p.first):
		return p.first
	case p.phase == killed:
		return killedStatus()
	}
	return p.orphan
}

// Ended is closed when every process of the program has ended and its log is complete.
func (p *Program) Ended() <-chan struct{} { return p.ended }

// Result waits for the end of the program.
func (p *Program) Result() Result {
	<-p.ended
	return p.result
}

// Main returns the process that stands for the program: a server, or else its oldest process.
func (p *Program) Main() Process {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.servers) > 0 {
		return p.servers[0].Process
	}
	if p.first != nil {
		if members := p.Root.Members(); len(members) > 0 {
			return members[0]
		}
	}
	return p.First
}

// Ask records that the program is asked to exit, and sends a signal to all of its processes unless that is 0. The
// program then ends when all its servers have, even if the signal ends a wrapper at once.
func (p *Program) Ask(signal syscall.Signal) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.asked = true
	p.signal = signal
	p.told = p.Root.Members()
	return signalEach(p.told, signal)
}

// HasCrashed reports whether a server has exited without a request, while other processes may still run.
func (p *Program) HasCrashed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.asked && p.phase != killed && slices.ContainsFunc(p.servers, func(s *server) bool { return !s.Runs() })
}

// Kill kills all processes of the program, and waits for its end.
func (p *Program) Kill(ctx context.Context) error {
	p.mu.Lock()
	switch {
	case p.phase != living:
	case p.isOver():
		p.phase = over
	default:
		p.phase = killed
	}
	p.mu.Unlock()
	if err := p.Root.Kill(ctx); err != nil {
		return err
	}
	<-p.ended
	return nil
}
