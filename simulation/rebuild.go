package simulation

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/instrument/overlay"
	"github.com/capsize-raft/capsize/internal/run/observer"
)

// startDirectory is that of the package, whichever directory a test has changed to.
var startDirectory, _ = os.Getwd() // without it, commands run in the present one

// rebuilt is this test with the hooks. It is kept in memory for the next call of Test, since nothing would remove a
// file after the last one.
var rebuilt struct {
	sync.Once
	program []byte // nil: there are no hooks
}

// startLimitWithoutHooks is the real time in which the nodes may start without the hooks. Nodes that need them may
// never start.
const startLimitWithoutHooks = 5 * time.Second

// prepare chooses the program of the simulators, and returns what its servers can do. It first starts the nodes without
// the hooks, because that finds a missing method in a moment, whereas the first build with the hooks takes minutes.
func (s *simulators) prepare() (can abilities, err error) {
	s.program, err = os.Executable()
	if err != nil {
		return can, fmt.Errorf("find the program of the test: %w", err)
	}
	s.hooked = hooks.Installed()
	if s.hooked || os.Getenv(overlayVariable) == never {
		return s.startNodes(selfTestLimit)
	}
	if rebuilt.program == nil {
		if _, err := s.startNodes(startLimitWithoutHooks); err != nil {
			return can, err
		}
	}
	if err := s.useHooks(); err != nil {
		return can, err
	}
	return s.startNodes(selfTestLimit)
}

// useHooks replaces the program by this test with the hooks, if that can be built.
func (s *simulators) useHooks() error {
	own := s.program
	s.program = filepath.Join(s.t.TempDir(), filepath.Base(own))
	rebuilt.Do(func() {
		var err error
		rebuilt.program, err = s.rebuild()
		if err != nil {
			fmt.Fprintf(os.Stderr, "simulation: this test runs without the hooks for virtual time, so a seed does not "+
				"repeat exactly, a lock or a busy loop can stop virtual time, and killed nodes must be closed: %v\n", err)
		}
	})
	if rebuilt.program == nil {
		s.program = own
		return nil
	}
	s.hooked = true
	if err := os.WriteFile(s.program, rebuilt.program, 0o700); err != nil {
		return fmt.Errorf("write the test with the hooks for virtual time: %w", err)
	}
	return nil
}

// rebuild builds s.program, proves its hooks, and returns its content.
func (s *simulators) rebuild() ([]byte, error) {
	var limit time.Duration
	if deadline, limited := s.t.Deadline(); limited {
		limit = max(1, (time.Until(deadline)-margin)*3/4) // the rest is for seeds without hooks
	}
	ctx, cancel := before(s.t, margin, limit)
	defer cancel()
	test := overlay.Test{Dir: startDirectory, Output: s.program, Cover: testing.CoverMode(), Progress: os.Stderr}
	err := test.Build(ctx)
	if err != nil && ctx.Err() != nil {
		return nil, errors.New("their first build needs a longer -timeout; the next run continues it")
	}
	if err != nil {
		return nil, err
	}
	if reply := s.ask(selfTestLimit); reply.BrokenHooks != "" {
		return nil, errors.New("the self-test has failed: " + reply.BrokenHooks)
	}
	return os.ReadFile(s.program)
}

const selfTestLimit = time.Minute

// startNodes returns what the servers can do. If the nodes do not start in time, the first test will say why, so it
// assumes the least.
func (s *simulators) startNodes(limit time.Duration) (abilities, error) {
	reply := s.ask(limit)
	switch {
	case reply.BrokenHooks != "":
		return reply.abilities, errors.New("the self-test has failed: " + reply.BrokenHooks)
	case reply.Unfit != "":
		return reply.abilities, errors.New("the simulation cannot run: " + reply.Unfit)
	case reply.Survey == nil:
		reply.Survey = (&cluster{plan: new(Plan), names: []string{""}, observer: new(observer.Observer)}).forFaults().Survey()
	}
	return reply.abilities, nil
}
