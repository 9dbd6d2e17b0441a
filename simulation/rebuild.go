package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/instrument/overlay"
)

// startDirectory is that of the package, whichever directory a test has changed to.
var startDirectory, _ = os.Getwd() // without it, commands run in the present one

// rebuilt is this test with the hooks. It is kept in memory for the next call of Test, since nothing would remove a
// file after the last one.
var rebuilt struct {
	sync.Once
	program []byte // nil: there are no hooks
}

// chooseProgram chooses the program of the simulators: this test with the hooks if that is possible, else as it is.
func (s *searching) chooseProgram() error {
	own, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the program of the test: %w", err)
	}
	s.program = own
	if hooks.Installed() {
		s.hooked = true
		return s.selfTest()
	}
	if os.Getenv(overlayVariable) == never {
		return nil
	}
	if rebuilt.program == nil {
		if err := s.tryStart(); err != nil {
			return err
		}
	}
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
func (s *searching) rebuild() ([]byte, error) {
	var limit time.Duration
	if deadline, limited := s.t.Deadline(); limited {
		limit = max(1, (time.Until(deadline)-margin)*3/4) // the rest is for seeds without hooks
	}
	ctx, cancel := s.until(limit)
	defer cancel()
	test := overlay.Test{Dir: startDirectory, Output: s.program, Cover: testing.CoverMode(), Progress: os.Stderr}
	err := test.Build(ctx)
	if err != nil && ctx.Err() != nil {
		return nil, errors.New("their first build needs a longer -timeout; the next run continues it")
	}
	if err != nil {
		return nil, err
	}
	if err := s.selfTest(); err != nil {
		return nil, err
	}
	return os.ReadFile(s.program)
}

const selfTestLimit = time.Minute

func (s *searching) selfTest() error {
	ctx, cancel := context.WithTimeout(s.t.Context(), selfTestLimit)
	defer cancel()
	m := s.run(ctx, share{Call: s.call, Seed: "1", SelfTest: true}, func(message) {})
	if m.Failure != "" || !m.Done {
		return fmt.Errorf("the self-test has failed: %s", cmp.Or(m.Failure, "it does not end"))
	}
	return nil
}
