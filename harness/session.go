package harness

import (
	"fmt"
	"os/exec"
	"sync"

	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/systems/release"
	"github.com/capsize-raft/capsize/internal/virtual"
)

// A Session owns what several runs share: the programs that were built for them, and what they have learnt about their
// systems. Its runs test one version of the source, even if the user edits it meanwhile. Runs of different sessions
// share none of this, so they can be parallel tests of one process.
//
// The zero value is ready for use, and it is safe for concurrent use. The caller must call [Session.Close].
type Session struct {
	// agent and pinned are nil unless the session is that of a search.
	agent  *deploy.SharedAgent
	pinned *build.Pinned

	simulators virtual.Builder
	programs   release.Programs

	// startRecords has a *deploy.StartRecord for each system.
	startRecords sync.Map
	// supervisedDescriptions has the [Description] of each supervised system as JSON.
	supervisedDescriptions sync.Map
	// commits has the commit of each directory with a system file. Git looks at each file of a repository to find its
	// changes, which can take more processor time than a short test.
	commits sync.Map
	// workingCopies has the [workcopy.State] of each directory with a system's source.
	workingCopies sync.Map
	// agreeing is the set of the models that have accepted a control without faults.
	agreeing sync.Map
}

// NewSearchSession returns a session whose local nodes also share one agent, and whose hosts all get the files as the
// first one has received them.
func NewSearchSession() *Session {
	return &Session{agent: new(deploy.SharedAgent), pinned: new(build.Pinned)}
}

// NewDebugSession returns a session in which each simulator runs under the debugger Delve. It supports only one run at
// a time.
func NewDebugSession() (*Session, error) {
	path, err := exec.LookPath("dlv")
	if err != nil {
		return nil, fmt.Errorf("find Delve, which \"go install github.com/go-delve/delve/cmd/dlv@latest\" installs: %w", err)
	}
	return &Session{simulators: virtual.Builder{Delve: path}}, nil
}

// EndSimulators ends the idle simulators, so that the next run in virtual time gets a new process.
func (s *Session) EndSimulators() { s.simulators.EndSimulators() }

// Close ends the processes of the session, and removes its files. No run may be active.
func (s *Session) Close() {
	s.EndSimulators()
	s.programs.Remove()
	if s.pinned != nil {
		s.pinned.Remove()
	}
	if s.agent != nil {
		s.agent.Stop()
	}
}

// inSession gives the options a session of their own if they have none, and returns the function that closes it.
func (o *RunOptions) inSession() (end func()) {
	if o.Session != nil {
		return func() {}
	}
	o.Session = new(Session)
	return o.Session.Close
}

// remembered returns the value of a key, and calls compute if the cache has none. It does not keep an error.
func remembered[T any](cache *sync.Map, key any, compute func() (T, error)) (T, error) {
	if value, isKnown := cache.Load(key); isKnown {
		return value.(T), nil
	}
	value, err := compute()
	if err != nil {
		return value, err
	}
	first, _ := cache.LoadOrStore(key, value)
	return first.(T), nil
}
