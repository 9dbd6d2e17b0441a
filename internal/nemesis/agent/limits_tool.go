package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/limits"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

var limitAbilities = map[limits.Resource]string{
	limits.CPU: faultspec.LimitCPU, limits.Memory: faultspec.LimitMemory, limits.Files: faultspec.LimitFiles,
	limits.Processes: faultspec.LimitProcesses, limits.IO: faultspec.LimitIO, limits.Freeze: faultspec.Freezing,
}

// Limits sets all limits of a process. It replaces the earlier Limits, so the zero Limit heals. Some limits also apply
// after a restart: see [limits.Limit.Outlasting].
type Limits struct {
	Process string       `json:"process"`
	Limit   limits.Limit `json:"limit"`
}

// LimitsReply answers Limits.
type LimitsReply struct {
	Pid int `json:"pid"`
	// Before has the effects of the earlier limits, and Seen the present state.
	Before limits.Seen `json:"before"`
	Seen   limits.Seen `json:"seen"`
}

// limitTool limits the processes that the agent starts.
type limitTool struct {
	hello    *Hello
	journal  *journal
	programs byProcess[limited]
}

// limited is a process by name, with all its restarts.
type limited struct {
	mu      sync.Mutex // held while limits change
	name    string
	program *tree.Program
	want    limits.Limit
	limiter *limits.Limiter // of the running process
}

func (l *limitTool) survey(context.Context) []faultspec.Ability {
	return lists.Map(limits.Survey(l.hello.Dir), func(a limits.Ability) faultspec.Ability {
		return faultspec.Ability{Name: limitAbilities[a.Resource], How: a.How, Why: a.Why}
	})
}

// started applies the limits to a process that was restarted.
func (l *limitTool) started(_ context.Context, spec clusters.Process, program *tree.Program) error {
	p := l.programs.add(spec.Name, &limited{name: spec.Name})
	p.mu.Lock()
	defer p.mu.Unlock()
	p.program = program
	if err := l.end(p); err != nil {
		return fmt.Errorf("limits of %s before its restart: %w", spec.Name, err)
	}
	pid := program.Root.Pid
	limiter, err := limits.New(pid, l.groupName(spec.Name, pid), spec.Data, func(undo limits.Undo) error {
		return l.journal.begin(journalKey(spec.Name), Undo{Limits: &undo})
	})
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, fs.ErrNotExist) {
		return nil // this system has no limits, or the process has ended already
	}
	if err != nil {
		return err
	}
	p.limiter, p.want = limiter, p.want.Outlasting()
	return limiter.Apply(p.want)
}

// groupName is unique on the machine, because of the pid.
func (l *limitTool) groupName(process string, pid int) string {
	return strings.ReplaceAll(fmt.Sprintf("%s-%s-%s-%d", l.hello.Run, l.hello.Node, process, pid), "/", "-")
}

func journalKey(process string) string { return "limits of " + process }

// end releases the limiter of a process that has ended. The caller holds p.mu.
func (l *limitTool) end(p *limited) error {
	if p.limiter == nil {
		return nil
	}
	if err := p.limiter.Clear(); err != nil {
		return err
	}
	p.limiter = nil
	l.journal.end(journalKey(p.name))
	return nil
}

// set handles a request.
func (l *limitTool) set(r Limits) (LimitsReply, error) {
	p := l.programs.get(r.Process)
	if p == nil {
		return LimitsReply{}, fmt.Errorf("limit %s: unknown process: it was never started", r.Process)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.want = r.Limit
	if p.limiter == nil {
		return LimitsReply{}, fmt.Errorf("limit %s: %w", r.Process, errGone)
	}
	reply := LimitsReply{Pid: p.program.Main().Pid}
	reply.Before, _ = p.limiter.Seen() // incomplete if the process has ended
	err := p.limiter.Apply(r.Limit)
	if r.Limit == (limits.Limit{}) {
		if err = p.limiter.Clear(); err == nil { // also removes what a failed Apply has left
			l.journal.end(journalKey(r.Process))
		}
	}
	if err == nil {
		reply.Seen, err = p.limiter.Seen()
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("limit %s: %w: %w", r.Process, errGone, err)
	}
	return reply, err
}

// aroundSignal sends a signal while the limits do not stop and resume the process, and keeps that state as long as the
// process is to be stopped. It thaws a frozen process before a kill, since with cgroups of version 1 a frozen process
// does not die.
func (l *limitTool) aroundSignal(r Signal, send func() (SignalReply, error)) (SignalReply, error) {
	p := l.programs.get(r.Process)
	if p == nil {
		return send()
	}
	p.mu.Lock()
	limiter := p.limiter
	deadly := r.Signal == "kill" || r.Signal == "term"
	if limiter != nil && deadly && p.want.Frozen {
		p.want.Frozen = false
		if err := limiter.Apply(p.want); err != nil && !errors.Is(err, fs.ErrNotExist) {
			p.mu.Unlock()
			return SignalReply{}, fmt.Errorf("%s %s: thaw the process: %w", r.Signal, r.Process, err)
		}
	}
	p.mu.Unlock()
	if limiter == nil {
		return send()
	}
	if !deadly { // the CPU limit stays active until a process has ended
		limiter.Hold()
	}
	reply, err := send()
	if r.Signal == "cont" && err == nil {
		limiter.Unhold()
	}
	return reply, err
}

func (l *limitTool) heal(context.Context) error {
	var problems []error
	for _, p := range l.programs.all() {
		p.mu.Lock()
		problems = append(problems, l.end(p))
		p.mu.Unlock()
	}
	return errors.Join(problems...)
}

func (l *Limits) validate() error {
	if err := validateName("process", l.Process); err != nil {
		return err
	}
	return l.Limit.Validate()
}
