package moves

import (
	"fmt"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAFaultThatIsRefusedForLongIsNotTriedAgain(t *testing.T) {
	for isRefusedAtOnce, want := range map[bool]obstacle{true: noObstacle, false: refused} {
		t.Run(fmt.Sprint("refused at once=", isRefusedAtOnce), func(t *testing.T) {
			perform := func(_ schedule.Step, listen func(histories.Event)) func() {
				if isRefusedAtOnce {
					listen(histories.Event{Fault: &histories.Fault{Phase: histories.Missed}})
				}
				return func() {}
			}
			withPlayer(t, Cluster{Perform: perform}, func(s *Player) {
				s.Faults.Inject(Demote, "n1")
				if s.isActive() || s.obstacle != want {
					t.Errorf("refused at once: %t: got obstacle %d (%q), want a miss with obstacle %d",
						isRefusedAtOnce, s.obstacle, s.attempt.why, want)
				}
			})
		})
	}
}
