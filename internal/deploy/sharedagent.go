package deploy

// This file lets the tests of a search share one agent for all their nodes on this machine. An agent for each
// node would take more processor time than the nodes do, both to start and to wake up for each message that it relays.
//
// Each node still has a session of its own, which heals its faults when it ends. If the agent is lost, all active tests
// lose their nodes, and the next session starts another agent.

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/platform"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/programs"
)

// SharedAgent starts its process for the first session. The zero value is ready for use, and its methods may be called
// concurrently.
type SharedAgent struct {
	// PrefersThisProcess lets the sessions run without a process of the agent, unless the nodes would then inherit a
	// secret. See [agent.ServeInProcess] for what they lack. It must be set before the first session.
	PrefersThisProcess bool

	mu      sync.Mutex
	current map[string]*process // by their arguments
	exits   sync.WaitGroup      // of all processes so far
}

// process is the guardian of an agent.
type process struct {
	*os.Process
	sender *agent.SessionSender
	stderr clusters.Tail
}

// Attach begins a session in the agent with some further arguments. Closing it waits until the agent has healed.
func (a *SharedAgent) Attach(args ...string) (io.ReadWriteCloser, error) {
	if a.PrefersThisProcess && len(args) == 0 && slices.Equal(mask.Inheritable(), os.Environ()) {
		return agent.ServeInProcess(), nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	name := strings.Join(args, " ")
	if current := a.current[name]; current != nil {
		if s, err := current.attach(); err == nil {
			return s, nil
		}
		current.sender.Close() // the process was lost
	}
	next, err := a.start(args)
	if err != nil {
		return nil, fmt.Errorf("start the shared agent: %w", err)
	}
	if a.current == nil {
		a.current = make(map[string]*process)
	}
	a.current[name] = next
	return next.attach()
}

// start starts a process. Its own session keeps Ctrl-C from it, because the checker then instructs it. Linux also
// divides processor time among sessions, so the relayed messages do not wait while the checker judges a test.
func (a *SharedAgent) start(args []string) (*process, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	sender, theirs, err := agent.NewSessionSender()
	if err != nil {
		return nil, err
	}
	defer func() { _ = theirs.Close() }() // the child has its own copy
	p := &process{sender: sender}
	command := exec.Command(program, append([]string{self.Argument(programs.Agent), agent.SharedCommand}, args...)...)
	command.Env = mask.Inheritable() // The agent passes its environment on to the nodes.
	command.Stdin = theirs
	command.Stderr = &p.stderr
	command.WaitDelay = clusters.KillLimit
	command.SysProcAttr = platform.OwnSession()
	if err := platform.StartWithSlack(command); err != nil {
		sender.Close()
		return nil, err
	}
	p.Process = command.Process
	a.exits.Go(func() { _ = command.Wait() }) // its sessions have reported their failures
	return p, nil
}

// Stop waits until the processes of the agent have exited. It must be called after the last session.
func (a *SharedAgent) Stop() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, last := range a.current {
		last.sender.Close()
		late := time.AfterFunc(exitTimeout, func() { _ = last.Kill() }) // it may just have exited
		defer late.Stop()
	}
	a.exits.Wait()
}

// exitTimeout is enough for a guardian to kill an agent that hangs, and to undo its faults.
const exitTimeout = 30 * time.Second

func (p *process) attach() (io.ReadWriteCloser, error) {
	conn, err := p.sender.Connect()
	if err != nil {
		return nil, clusters.WithStderr(err, p.stderr.String())
	}
	return session{conn, p}, nil
}

// session is a connection to the agent.
type session struct {
	*net.UnixConn
	process *process
}

// Read implements io.Reader. After the end of the session its error has the last lines of the agent.
func (s session) Read(b []byte) (int, error) {
	n, err := s.UnixConn.Read(b)
	if err != nil {
		err = clusters.WithStderr(err, s.process.stderr.String())
	}
	return n, err
}

// Close ends the agent's input, upon which it heals and closes its side.
func (s session) Close() error {
	_ = s.CloseWrite() // it may have closed its side already
	_ = s.SetReadDeadline(time.Now().Add(clusters.ExitLimit))
	_, err := io.Copy(io.Discard, s.UnixConn)
	_ = s.UnixConn.Close() // nothing is buffered
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("the shared agent did not end a session within %s", clusters.ExitLimit)
	}
	return nil
}
