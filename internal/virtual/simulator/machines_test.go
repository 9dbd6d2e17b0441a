//go:build linux

package simulator

import (
	"context"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/run/checks/machines"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/internal/virtual/observed"
)

func TestATestThatFillsTheRecordingOfItsLibraryIsUnknown(t *testing.T) {
	testenv.Slow(t)
	s := prepared(t)
	s.watchdog = new(hooks.Watchdog)
	s.machines = machines.Begin(0, func() bool { return true }, machines.Decoder{})
	s.recording = &observed.Recording{Records: make([]observed.Record, 1<<21)}
	for !s.recording.IsFull() {
		s.recording.Records = s.recording.Records[1:]
	}
	full := s.recording.Records
	finish := func(_ context.Context, c *probetest.Cluster) {
		s.phases.Env = c.Env
		s.recordMachines()
	}
	probetest.Test(t, finish, map[string]probetest.Case{
		"it is full": {
			Want: "unknown .*too long for the records", Setup: func(*probetest.Cluster) { s.recording.Records = full },
		},
		"it has room for one record": {
			Want: "nothing", Setup: func(*probetest.Cluster) { s.recording.Records = full[1:] },
		},
	})
}
