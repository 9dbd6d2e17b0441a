package phases

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// slowPrograms is a system whose clients take 8 s to start. Its followers name the leader n1, which loses a number of
// requests before it serves.
type slowPrograms struct {
	systems.System
	lost chan struct{} // has an element for each request that is still to be lost
}

func (s slowPrograms) Open(_ clusters.Cluster, node string) (systems.KV, error) {
	time.Sleep(8 * time.Second)
	return puts{KV: reads{}, put: func(ctx context.Context) error {
		if node != "n1" {
			return &histories.NotLeader{Leader: "n1"}
		}
		select {
		case <-s.lost:
			<-ctx.Done()
		default:
		}
		return ctx.Err()
	}}, nil
}

// oneFinalRead is a generator with only a final read.
type oneFinalRead struct{ workloads.Generator }

func (oneFinalRead) Final() []workloads.Op { return []workloads.Op{{F: "read", Key: "k", Final: true}} }

const everyRequest = 1000

func newRunWithSlowPrograms(lost int) *Run {
	system := slowPrograms{lost: make(chan struct{}, lost)}
	for range lost {
		system.lost <- struct{}{}
	}
	r := newTestRun(System{Adapter: system, Can: systems.Capabilities{ClientPrograms: true}, Generator: oneFinalRead{}})
	r.OpTimeout = time.Second
	r.Backoff = clientloop.DefaultBackoff
	return r
}

func TestSlowClientProgramsNeitherCauseNorHideAFailedRecovery(t *testing.T) {
	for lost, want := range map[int]checkers.Verdict{0: checkers.Valid, 6: checkers.Valid, everyRequest: checkers.Invalid} {
		synctest.Test(t, func(t *testing.T) {
			r := newRunWithSlowPrograms(lost)
			outcome, err := r.readFinal(t.Context(), r.newLoop(), r.RecoveryLimit)
			liveness := &checkers.Liveness{Bound: r.RecoveryLimit}
			result := liveness.Check(t.Context(), &checkers.Run{Nodes: r.Nodes, History: eventsOf(r)})
			if err != nil || outcome == abandoned || result.Verdict != want {
				t.Errorf("%d lost requests: %s, want %s: %s (%v, %v)", lost, result.Verdict, want, result.Summary, outcome, err)
			}
		})
	}
}

func TestTheStartAndTheProbesWaitForSlowClientPrograms(t *testing.T) {
	for lost, serves := range map[int]bool{3: true, everyRequest: false} {
		synctest.Test(t, func(t *testing.T) {
			if err := newRunWithSlowPrograms(lost).Start(t.Context(), started{}); (err == nil) != serves {
				t.Errorf("%d lost requests: the start returns %v", lost, err)
			}
			r := newRunWithSlowPrograms(lost)
			met := r.demandWrite(t.Context(), histories.WriteHealed, "", r.Nodes)
			if recorded := eventsOf(r); met != serves || len(recorded) != 1 {
				t.Errorf("%d lost requests: the probe records %+v", lost, recorded)
			}
		})
	}
}
