package subject_test

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
)

func TestAMeasurementOnlyLengthensALimit(t *testing.T) {
	const usual = 30 * time.Second
	for name, c := range map[string]struct {
		election    time.Duration
		isStated    bool
		serveWithin time.Duration
	}{
		"a fast system":            {election: 400 * time.Millisecond, serveWithin: usual},
		"a slow system":            {election: 5 * time.Second, serveWithin: 100 * time.Second},
		"no election was measured": {serveWithin: usual},
		"serve-within is stated":   {election: 5 * time.Second, isStated: true, serveWithin: usual},
	} {
		s := &subject.Subject{
			Timing: subject.TimingOf("local"), System: explore.System{ServeWithin: usual, HasDefaultLimit: !c.isStated},
		}
		s.ApplyCalibration(results.Calibration{Election: c.election}, 1)
		if s.Plan.ElectionLimit != "" || s.System.ServeWithin != c.serveWithin {
			t.Errorf("%s: the limits are %q and %s, want none and %s", name, s.Plan.ElectionLimit, s.System.ServeWithin,
				c.serveWithin)
		}
		if defaults := plans.Default(); s.Plan.ReadyLimit < defaults.ReadyLimit || s.Plan.RecoveryLimit < defaults.RecoveryLimit {
			t.Errorf("%s: a node has only %s to start and %s to recover", name, s.Plan.ReadyLimit, s.Plan.RecoveryLimit)
		}
	}
}
