package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

const (
	maxProcesses = 64
	maxBorrowed  = 8                // keepers that a session holds until its end
	effectLimit  = 8 * time.Second  // for a kill, a stop or a continue to take effect
	termLimit    = 30 * time.Second // for a process to exit after SIGTERM, unless the request has a limit
)

// errGone: the process had already ended.
var errGone = errors.New("it has ended")

// futileError is a failure that lies in how the node is set up, whatever other faults are active.
type futileError struct{ error }

// stillRunsError is the error for a process that has got the request to stop, and has not exited in time.
type stillRunsError struct{ error }

func isFutile(err error) bool {
	return errors.Is(err, tree.ErrUnreachable) || errors.As(err, new(futileError))
}

// supervisor starts processes, and knows for certain when one has ended. A process here is a [tree.Program]: the
// command with all its descendants.
type supervisor struct {
	journal *journal
	leash   bool         // processes end with the agent
	exited  func(Exited) // called when a process has ended without a Signal; must not block
	lost    func(Lost)   // called instead if its keeper was killed; likewise
	spares  *tree.Spares // nil: each keeper exits with its program
	mark    *commandMark // of the commands that run beside its processes

	mu        sync.Mutex
	processes map[string]*process
	closed    bool
	borrowed  []*tree.Program // whose keepers become spares at the end of the session
}

// process is a process by name, with all its restarts.
type process struct {
	turn   chan struct{} // a lock with a context: it has a token during an operation
	spares tree.Spares   // see [supervisor.sparesFor]

	mu      sync.Mutex // guards the rest
	spec    clusters.Process
	life    *life       // nil before the first start
	stopped bool        // by a Signal
	ended   bool        // by a Signal, or it will be; no Start followed
	ports   []int       // on which it serves; nil until a Serving request
	cut     logfile.Cut // of all lives that have ended
}

// life is a process from one start to its end.
type life struct {
	*tree.Program
	logFrom int64         // where its part of the log file begins
	termed  bool          // SIGTERM was sent; guarded by process.mu
	slain   bool          // SIGKILL was sent; guarded by process.mu
	ended   chan struct{} // closed after all its processes were reaped
}

func (a *agent) newSupervisor() *supervisor {
	return &supervisor{
		journal: a.journal, leash: a.hello.StopOnExpiry, exited: a.notice, lost: a.reportLoss,
		spares: a.spares, mark: newCommandMark(), processes: make(map[string]*process),
	}
}

// start starts a process, or restarts it after it has ended.
func (s *supervisor) start(ctx context.Context, spec clusters.Process) (*tree.Program, error) {
	p, err := s.find(spec.Name, true)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", spec.Name, err)
	}
	if err := p.acquire(ctx); err != nil {
		return nil, fmt.Errorf("start %s: %w", spec.Name, err)
	}
	defer p.release()
	if l := p.current(); l != nil && !l.over() {
		return nil, fmt.Errorf("start %s: it runs already, as pid %d", spec.Name, l.Main().Pid)
	}
	if err := writeFiles(spec, p.lastSpec().Files); err != nil {
		return nil, fmt.Errorf("start %s: %w", spec.Name, err)
	}
	l, err := s.launch(spec, s.sparesFor(p))
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", spec.Name, err)
	}
	p.mu.Lock()
	p.spec, p.life, p.stopped, p.ended = spec, l, false, false
	p.mu.Unlock()
	go s.reap(p, l) // ends with the process, which may outlive the agent
	if !s.leash {
		s.journal.end(processKey(spec.Name)) // nothing is left to restart
	}
	return l.Program, nil
}

func (s *supervisor) find(name string, create bool) (*process, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p, known := s.processes[name]
	switch {
	case known:
		return p, nil
	case s.closed:
		return nil, errors.New("the agent is about to exit")
	case !create:
		return nil, fmt.Errorf("unknown process %q: it was never started", name)
	case len(s.processes) >= maxProcesses:
		return nil, fmt.Errorf("%d processes run here already", maxProcesses)
	}
	p = &process{turn: make(chan struct{}, 1)}
	s.processes[name] = p
	return p, nil
}

func (s *supervisor) launch(spec clusters.Process, spares *tree.Spares) (*life, error) {
	program, logFrom, err := startProgram(spec, s.leash, spares)
	if err != nil {
		return nil, err
	}
	if spares != nil && spares == s.spares {
		s.mu.Lock()
		s.borrowed = append(s.borrowed, program)
		s.mu.Unlock()
	}
	if s.leash { // the keeper ends the program with the agent, and the guardian does if the keeper is killed too
		if err := s.journal.begin(processKey(spec.Name), Undo{End: new(Life(program.First))}); err != nil {
			ctx, cancel := context.WithTimeout(context.Background(), effectLimit)
			defer cancel()
			return nil, errors.Join(err, program.Kill(ctx))
		}
	}
	return &life{Program: program, logFrom: logFrom, ended: make(chan struct{})}, nil
}

// sparesFor returns the spares for the next start of a process; nil if the session holds too many keepers already.
//
// In virtual time a process keeps its keeper through its restarts, because no limit puts that into a cgroup there.
func (s *supervisor) sparesFor(p *process) *tree.Spares {
	if guest.IsSupervised() {
		return p.reclaimKeeper()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.borrowed) >= maxBorrowed {
		return nil
	}
	return s.spares
}

// reclaimKeeper returns the process's own spares, with the keeper of its last life if that is over.
func (p *process) reclaimKeeper() *tree.Spares {
	if last := p.current(); last != nil {
		p.spares.Reclaim(last.Program)
	}
	return &p.spares
}

// returnKeepers lets other sessions use the keepers. Until the end of this one, its tools may still refer to them.
func (s *supervisor) returnKeepers() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, program := range s.borrowed {
		s.spares.Reclaim(program)
	}
}

// startProgram starts a process, and returns the offset at which its part of the log begins.
func startProgram(
	spec clusters.Process, leash bool, spares *tree.Spares,
) (program *tree.Program, logFrom int64, err error) {
	for _, dir := range []string{spec.Dir, filepath.Dir(spec.Log)} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return nil, 0, err
		}
	}
	if err := rotate(spec.Rotate); err != nil {
		return nil, 0, err
	}
	out, err := os.OpenFile(spec.Log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, 0, err
	}
	defer func() { _ = out.Close() }() // the keeper opens it too
	if logFrom, err = out.Seek(0, io.SeekEnd); err != nil {
		return nil, 0, err
	}
	if logFrom > 0 || spec.Generation > 0 {
		// A full disk must not keep the process from starting.
		written, _ := out.WriteString(loglines.Preamble(spec.MarkRestarts, spec.Generation))
		logFrom += int64(written)
	}
	kept := tree.Spec{
		Argv: spec.Argv, Env: spec.Env, Dir: spec.Dir, HookClock: spec.Clock, Leash: leash, Keep: spec.KeepLines,
		Log: spec.Log, Secrets: spec.Secrets, Readers: spec.Readers, User: spec.User,
	}
	if spec.Disk {
		kept.Disk = spec.Data
	}
	program, err = tree.Start(kept, spares)
	return program, logFrom, err
}

// rotate keeps a file that the next process may truncate: see [clusters.Process].
func rotate(file string) error {
	if file == "" {
		return nil
	}
	if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for n := 1; ; n++ {
		kept := fmt.Sprintf("%s.%d", file, n)
		if _, err := os.Lstat(kept); errors.Is(err, fs.ErrNotExist) {
			return os.Rename(file, kept)
		} else if err != nil {
			return err
		}
	}
}

// reap waits for the end of a process, and reports it unless a Signal explains it.
func (s *supervisor) reap(p *process, l *life) {
	result := l.Result()
	if result.KeeperLost {
		_ = Life(l.First).kill() // what is left of it cannot be found
	}
	p.mu.Lock()
	p.cut = p.cut.And(result.Cut)
	explained, spec := l.explained(), p.spec
	close(l.ended)
	p.mu.Unlock()
	switch {
	case result.KeeperLost:
		s.lost(Lost{What: "the keeper of " + spec.Name, Why: "it was killed"})
	case !explained:
		s.reportRefusal(spec.Name, l.First.Pid)
		exit := Exited{Process: spec.Name, Pid: l.First.Pid, Status: l.describe(), Tail: tail(spec.Log, l.logFrom), Code: -1}
		if result.Status != nil && result.Status.Signaled() {
			exit.Signal = signalName(result.Status.Signal())
		} else if result.Status != nil {
			exit.Code = result.Status.ExitStatus()
		}
		s.exited(exit)
	}
}

// reportRefusal reports a process as lost if the supervisor of virtual time may have caused its exit.
func (s *supervisor) reportRefusal(name string, pid int) {
	call, ago := guest.RefusalOf(pid)
	if call == "" {
		return
	}
	s.lost(Lost{What: "the process " + name, Ago: ago, Why: "it has exited after its call of " + call +
		" had failed, which the supervisor of virtual time does not support: let it do without that call, or test it " +
		"with real processes"})
}

// explained reports whether a Signal caused the end. If the process exited just before a SIGKILL, its status shows
// that.
func (l *life) explained() bool {
	status := l.Result().Status
	wasKilled := l.slain && status != nil && status.Signaled() && status.Signal() == syscall.SIGKILL
	return l.termed || wasKilled
}

func (l *life) over() bool { return wait.Closed(l.ended) }

// running returns a process by name; nil if it does not run.
func (s *supervisor) running(name string) *life {
	p, err := s.find(name, false)
	if err != nil {
		return nil
	}
	if l := p.current(); l != nil && !l.over() {
		return l
	}
	return nil
}

// checkReach returns an error if faults of a process would miss its server.
func (s *supervisor) checkReach(name string) error {
	if l := s.running(name); l != nil && l.ForeignPort() != 0 {
		return futileError{fmt.Errorf("the process that listens on port %d is not a descendant of the node's start command: "+
			"start the server directly instead of through a service manager or a container engine", l.ForeignPort())}
	}
	return nil
}

// whileDown calls do while a process does not run and cannot be started.
func (s *supervisor) whileDown(ctx context.Context, name string, do func() error) error {
	p, err := s.find(name, false)
	if err != nil {
		return err
	}
	if err := p.acquire(ctx); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	defer p.release()
	if l := p.current(); l != nil && !l.over() {
		return fmt.Errorf("%s runs, as pid %d: it must be down for that", name, l.Main().Pid)
	}
	return do()
}

// signal sends a signal and waits for its effect.
func (s *supervisor) signal(ctx context.Context, r Signal) (SignalReply, error) {
	reply, err := s.deliver(ctx, r)
	if err != nil {
		return reply, fmt.Errorf("%s %s: %w", r.Signal, r.Process, err)
	}
	return reply, nil
}

func (s *supervisor) deliver(ctx context.Context, r Signal) (SignalReply, error) {
	p, err := s.find(r.Process, false)
	if err != nil {
		return SignalReply{}, err
	}
	if err := p.acquire(ctx); err != nil {
		return SignalReply{}, err
	}
	defer p.release()
	switch r.Signal {
	case "kill":
		return s.end(ctx, p, syscall.SIGKILL, effectLimit)
	case "term":
		p.mu.Lock()
		if r.Stop != nil {
			p.spec.Stop = *r.Stop
		}
		limit := termLimit + faultspec.ExtraPatience(p.spec.Stop.Within)
		p.mu.Unlock()
		if r.Limit > 0 {
			limit = min(limit, r.Limit)
		}
		return s.end(ctx, p, syscall.SIGTERM, limit)
	case "stop":
		if err := s.noteStop(p); err != nil {
			return SignalReply{}, err
		}
		return p.pause(ctx, true)
	case "quit":
		l := s.running(r.Process)
		if l == nil {
			return SignalReply{}, errGone
		}
		dumped, err := l.Root.DumpStacks(ctx)
		return SignalReply{Pid: l.First.Pid, State: fmt.Sprintf("%d processes printed their stacks", dumped)}, err
	case "cont":
		reply, err := p.pause(ctx, false)
		if err == nil && !s.leash {
			s.journal.end(processKey(r.Process))
		}
		return reply, err
	}
	return SignalReply{}, fmt.Errorf("invalid signal %q: want one of kill, term, stop, cont, quit", r.Signal)
}

// end ends a process, after it has recorded that the process must be restarted.
func (s *supervisor) end(
	ctx context.Context, p *process, deadly syscall.Signal, limit time.Duration,
) (SignalReply, error) {
	if l := p.current(); l != nil {
		if err := l.Root.Reachable(); err != nil { // so that no half of it is left running
			return SignalReply{}, err
		}
	}
	if err := s.noteEnd(p); err != nil {
		return SignalReply{}, err
	}
	reply, err := p.end(ctx, deadly, limit, s.mark)
	if errors.Is(err, errGone) && !s.leash {
		p.mu.Lock()
		defer p.mu.Unlock()
		if !p.ended {
			s.journal.end(processKey(p.spec.Name)) // it exited unexpectedly, so it is not restarted
		}
	}
	return reply, err
}

// noteEnd and noteStop record for the guardian what to undo. Nothing is to undo if processes end with the agent.
// Neither is it for a process that does not run: the signal fails, and the earlier note stays valid.
func (s *supervisor) noteEnd(p *process) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.leash || p.life == nil || p.life.over() {
		return nil
	}
	return s.journal.begin(processKey(p.spec.Name), Undo{Restart: &Ending{Process: p.spec, Life: Life(p.life.Root)}})
}

func (s *supervisor) noteStop(p *process) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.leash || p.life == nil || p.life.over() || p.ended { // a process that was ended is restarted instead
		return nil
	}
	return s.journal.begin(processKey(p.spec.Name), Undo{Resume: new(Life(p.life.Root))})
}

// acquire locks the process for an operation.
func (p *process) acquire(ctx context.Context) error {
	select {
	case p.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("another request for it is being handled: %w", context.Cause(ctx))
	}
}

func (p *process) release() { <-p.turn }

// lastSpec returns how the process was last started.
func (p *process) lastSpec() clusters.Process {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.spec
}

func (p *process) current() *life {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.life
}

// alive returns the process if it runs, or why it does not. The caller holds p.mu.
func (p *process) alive() (*life, error) {
	if p.life == nil {
		return nil, errors.New("it was never started")
	}
	if p.life.over() {
		return nil, fmt.Errorf("%w before: %s", errGone, p.life.describe())
	}
	return p.life, nil
}

// end ends a process by SIGKILL, or as its specification defines, and waits until it was reaped.
func (p *process) end(
	ctx context.Context, deadly syscall.Signal, limit time.Duration, mark *commandMark,
) (SignalReply, error) {
	p.mu.Lock()
	l, err := p.alive()
	if err != nil {
		p.mu.Unlock()
		return SignalReply{}, err
	}
	// A request to exit would pass for the cause of a crash that a wrapper still hides.
	kill := deadly == syscall.SIGKILL || l.HasCrashed()
	l.termed, l.slain, p.ended = l.termed || !kill, l.slain || kill, true
	spec, ports, stopped := p.spec, p.ports, p.stopped
	p.mu.Unlock()
	reply := SignalReply{Pid: l.Main().Pid}
	if kill {
		ctx, cancel := context.WithTimeout(ctx, max(limit, effectLimit))
		defer cancel()
		err = l.Kill(ctx)
	} else {
		deadly = stopSignals[spec.Stop.Signal]
		l.FindServers(ports)
		err = l.stop(ctx, spec, stopped, limit, mark)
	}
	if err != nil {
		return reply, err
	}
	<-l.ended
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = false
	if !l.explained() {
		p.ended = false
		return reply, fmt.Errorf("%w by itself (%s) before %s reached it", errGone, l.describe(), signalName(deadly))
	}
	reply.State = l.describe()
	return reply, nil
}

// stop asks a process to exit, and waits until it has.
func (l *life) stop(
	ctx context.Context, spec clusters.Process, paused bool, limit time.Duration, mark *commandMark,
) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	signal, request := stopSignals[spec.Stop.Signal], signalName(stopSignals[spec.Stop.Signal])
	if len(spec.Stop.Argv) > 0 {
		signal, request = 0, "its stop command"
	}
	err := l.Ask(signal)
	if err == nil && paused {
		_, err = l.Root.Resume(ctx) // a stopped process does not handle the request
	}
	if err == nil && signal == 0 {
		err = stopByCommand(ctx, spec, limit, mark)
	}
	if err != nil && !l.over() {
		return err
	}
	select {
	case <-l.ended:
		return nil
	case <-ctx.Done():
	}
	err = fmt.Errorf("%s still runs %s after %s", l.Main(), limit.Round(100*time.Millisecond), request)
	if signal != 0 && l.Main().Ignores(signal) {
		return futileError{fmt.Errorf("the node ignores %s: %w; let it handle the signal, or set stop in its system file",
			request, err)}
	}
	return stillRunsError{err}
}

// pause stops or resumes the process, and waits until the state of its threads shows it.
func (p *process) pause(ctx context.Context, stop bool) (SignalReply, error) {
	p.mu.Lock()
	l, err := p.alive()
	p.stopped = p.stopped || stop && err == nil // before the signal, so that healing resumes it in any case
	p.mu.Unlock()
	if err != nil {
		return SignalReply{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, effectLimit)
	defer cancel()
	change, state := l.Root.Resume, "running, none of %d threads in state T"
	if stop {
		change, state = l.Root.Pause, "stopped, %d threads in state T"
	}
	reply := SignalReply{Pid: l.Main().Pid}
	threads, err := change(ctx)
	if err != nil {
		return reply, err
	}
	if threads == 0 { // no process is left, so the keeper is about to exit
		select {
		case <-l.ended:
			return reply, fmt.Errorf("%w meanwhile: %s", errGone, l.describe())
		case <-ctx.Done():
			return reply, fmt.Errorf("none of its processes is visible in /proc: %w", context.Cause(ctx))
		}
	}
	reply.State = fmt.Sprintf(state, threads)
	if processes := len(l.Root.Members()); processes > 1 {
		reply.State += fmt.Sprintf(", in %d processes", processes)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = stop
	return reply, nil
}

// heal undoes all Signals: it resumes stopped processes and restarts ended ones. With end it kills all processes
// instead. None can be started afterwards.
func (s *supervisor) heal(ctx context.Context, end bool) error {
	if end || s.leash {
		defer s.mark.killMarked()
	}
	s.mu.Lock()
	s.closed = true
	names := slices.Sorted(maps.Keys(s.processes))
	s.mu.Unlock()
	return wait.ForEach(names, func(name string) error { return s.healOne(ctx, name, end || s.leash) })
}

func (s *supervisor) healOne(ctx context.Context, name string, end bool) error {
	p, err := s.find(name, false)
	if err != nil {
		return err
	}
	p.mu.Lock()
	spec, stopped, ended := p.spec, p.stopped, p.ended
	running := p.life != nil && !p.life.over()
	p.mu.Unlock()
	// A process that still runs after a signal to end it, because it hangs or is slow, is killed, since it may end at
	// any time.
	if running && (end || ended) {
		if err = s.finish(ctx, p); err != nil {
			return fmt.Errorf("kill %s: %w", name, err)
		}
	}
	switch {
	case end:
		s.journal.end(processKey(name))
		if guest.IsSupervised() {
			p.reclaimKeeper().Close() // without this wait, the processor time of the node would count for no parent
		}
	case ended:
		log.Printf("healing: restart %s", name)
		_, err = s.start(ctx, spec)
	case stopped && running:
		log.Printf("healing: resume %s", name)
		_, err = s.signal(ctx, Signal{Process: name, Signal: "cont"})
	}
	return err
}

// finish kills a process without a note, since it is not restarted.
func (s *supervisor) finish(ctx context.Context, p *process) error {
	if err := p.acquire(ctx); err != nil {
		return err
	}
	defer p.release()
	if _, err := p.end(ctx, syscall.SIGKILL, effectLimit, s.mark); err != nil && !errors.Is(err, errGone) {
		return err
	}
	return nil
}

// describe returns how a process ended.
func (l *life) describe() string {
	status := l.Result().Status
	if status == nil {
		return "its server ended with an unknown status, which only its start script has seen"
	}
	if status.Signaled() {
		text := "killed by " + signalName(status.Signal())
		if status.CoreDump() {
			text += " (core dumped)"
		}
		return text
	}
	return fmt.Sprintf("exit status %d", status.ExitStatus())
}
