package deploy

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/nemesis"
)

func TestOnlyAFineClockThatWasNeverSetOrdersTraces(t *testing.T) {
	for name, c := range map[string]struct {
		resolution, set time.Duration
		steady          bool
	}{
		"fine":     {time.Nanosecond, 0, true},
		"coarse":   {time.Millisecond, 0, false},
		"set back": {time.Nanosecond, -time.Millisecond, false},
	} {
		var now, offset time.Duration
		w := newClockWatch(func() (wall, monotonic time.Duration) {
			now += 50 * time.Nanosecond
			return now.Truncate(c.resolution) + offset, now.Truncate(c.resolution)
		})
		for _, offset = range []time.Duration{c.set, 0} { // a clock that is set right again stays suspect
			if got := w.steady(); got != c.steady {
				t.Errorf("%s, offset %s: steady: %t, want %t", name, offset, got, c.steady)
			}
		}
	}
}

func TestOnlyReferenceNodesWithoutClockFaultsShareAClock(t *testing.T) {
	for _, c := range []struct {
		system, fault string
		shares        bool
	}{
		{"raftnode", "kill", true}, {"etcd-raft", "kill", false}, {"raftnode", "clock", false},
		{"raftnode", "upgrade", false},
	} {
		d := deployed(t, Plan{OrderedTraces: c.system == "raftnode"}, traced{}, nil)
		d.schedule.Steps = []nemesis.Step{{Fault: c.fault}}
		if got := d.sharesClock(); got != c.shares {
			t.Errorf("%s with the fault %s: %t, want %t", c.system, c.fault, got, c.shares)
		}
	}
}
