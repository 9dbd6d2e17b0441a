package subject_test

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/subject"
)

func TestTheLimitsOfAQuorumFollowTheElectionsUnlessTheUserStatesThem(t *testing.T) {
	const usual = 30 * time.Second
	for name, c := range map[string]struct {
		election      time.Duration
		pace          []float64
		isStated      bool
		given         string
		electionLimit string
		serveWithin   time.Duration
	}{
		"a fast system":            {election: 400 * time.Millisecond, electionLimit: "10s", serveWithin: usual},
		"a slow system":            {election: 5 * time.Second, electionLimit: "1m40s", serveWithin: 100 * time.Second},
		"a setting slows it":       {election: time.Second, pace: []float64{1, 4}, electionLimit: "1m20s", serveWithin: usual},
		"no election was measured": {serveWithin: usual},
		"serve-within is stated":   {election: 5 * time.Second, isStated: true, serveWithin: usual},
		"election-limit is stated": {election: time.Second, given: "3s", electionLimit: "3s", serveWithin: usual},
	} {
		s := &subject.Subject{
			Plan: plans.Plan{ElectionLimit: c.given}, Set: plankey.Set{plankey.ElectionLimit: c.given != ""},
			Timing: subject.TimingOf("local"),
			System: explore.System{ServeWithin: usual, HasDefaultLimit: !c.isStated, Settings: []explore.Setting{{Pace: c.pace}}},
		}
		s.ApplyCalibration(results.Calibration{Election: c.election}, 1)
		if s.Plan.ElectionLimit != c.electionLimit || s.System.ServeWithin != c.serveWithin {
			t.Errorf("%s: the limits are %q and %s, want %q and %s", name, s.Plan.ElectionLimit, s.System.ServeWithin,
				c.electionLimit, c.serveWithin)
		}
	}
}
