package moves

import (
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAFaultThatIsRefusedForLongIsNotTriedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		missesAtOnce bool
		want         obstacle
	}{
		"the fault misses at once":   {missesAtOnce: true, want: noObstacle},
		"the fault is never decided": {missesAtOnce: false, want: refused},
	} {
		t.Run(name, func(t *testing.T) {
			perform := func(_ schedule.Step, listen func(histories.Event)) func() {
				if c.missesAtOnce {
					listen(histories.Event{Fault: &histories.Fault{Phase: histories.Missed}})
				}
				return func() {}
			}
			withPlayer(t, Cluster{Perform: perform}, func(s *Player) {
				s.Faults.Inject(Demote, "n1")
				if s.isActive() {
					t.Error("the attempt continues, want it to have ended")
				}
				if s.obstacle != c.want {
					t.Errorf("the obstacle is %d (%q), want %d", s.obstacle, s.attempt.why, c.want)
				}
			})
		})
	}
}
