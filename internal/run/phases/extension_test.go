package phases

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/load"
	"github.com/capsize-raft/capsize/systems"
)

func TestARunContinuesUntilAnUpdateHasSucceededAfterAFault(t *testing.T) {
	const s, limit, extension = time.Second, 3 * time.Second, 10 * time.Second
	workload, err := load.Workloads["register"](load.Options{Keys: 2, Swapless: true})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ faultAt, servesAt, want time.Duration }{
		"no fault":            {time.Hour, time.Hour, limit},
		"an update in time":   {s, 2 * s, limit},
		"a late update":       {s, 5 * s, 5 * s},
		"it never serves one": {s, time.Hour, limit + extension},
	} {
		synctest.Test(t, func(t *testing.T) {
			nodes := &store{began: time.Now(), values: make(map[string]histories.Value)}
			r := newTestRun(System{
				Adapter:   AdapterOf(func(node string) systems.KV { return storeClient{store: nodes, node: node} }),
				Generator: load.Pace{Rate: 60}.Of(workload.NewGenerator(1, 3)),
			})
			r.Workload = workload
			r.Plan.Clients, r.End, r.Extension, r.OpTimeout, r.Backoff = 3, limit, extension, s, clientloop.DefaultBackoff
			r.Cluster.(*Simulated).history.BeginAt(r.Clock.Now())
			setOutage := func(out bool) {
				nodes.mu.Lock()
				defer nodes.mu.Unlock()
				nodes.voterless = out
			}
			defer time.AfterFunc(c.faultAt, func() {
				setOutage(true)
				r.Observer.Record(histories.Event{Process: histories.Nemesis, Fault: &histories.Fault{Phase: histories.TookEffect}})
			}).Stop()
			defer time.AfterFunc(c.servesAt, func() { setOutage(false) }).Stop()
			if err := r.runClients(context.Background(), t.Context(), r.newLoop()); err != nil {
				t.Fatal(err)
			}
			if took := r.History.Elapsed(); took < c.want || took > c.want+s/2 {
				t.Errorf("%s: the clients ran for %s, want %s", name, took, c.want)
			}
		})
	}
}
