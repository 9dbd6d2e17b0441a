package phases

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/run/probe/probetest"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// storesNothing has the workloads that read no value which a client has written. The workload pairs does, and package
// lostchanges has the same test for it, because it needs an application. What a model reads is up to its user.
var storesNothing = []string{
	"echo", "unique-ids", declared.Application, declared.Pairs, declared.PlainLock, declared.Model,
}

// lossTrial is one run against a [forgetfulStore].
type lossTrial struct {
	workload  string
	model     consistency.Model
	seed      uint64
	lasts     time.Duration
	opsPerKey int
	// onlyOn is the only node that has the loss. If it is empty, all nodes have it.
	onlyOn string
}

// run returns the result and the history. If loses is true, a random key loses its last change at a random time.
func (l lossTrial) run(t *testing.T, loses bool) (result string, events []histories.Event) {
	synctest.Test(t, func(t *testing.T) {
		c := probetest.New()
		workload, err := load.Workloads[l.workload](load.Options{Nodes: c.Env.Nodes, OpsPerKey: l.opsPerKey, Deletes: true})
		if err == nil && l.model != "" {
			err = workload.(workloads.Promiser).Promise(l.model)
		}
		if err != nil {
			t.Fatal(err)
		}
		store := newForgetfulStore(l.onlyOn)
		config := blindConfig(c)
		config.Adapter = simulated.Adapter(store.open)
		config.Disturbed = false
		// The loss of a change that is concurrent with another one may be linearizable, so only one client writes.
		config.Concurrency = 1
		if l.workload == "watch" {
			config.Concurrency = 2
		}
		config.End = l.lasts
		config.Consistency = l.model
		if l.model == consistency.Eventual {
			config.Convergence = consistency.Convergence
		}
		config.Workload = workload
		config.Generator = workload.NewGenerator(l.seed, config.Concurrency)
		if loses {
			random := rand.New(rand.NewPCG(l.seed, 0))
			at := l.lasts/4 + time.Duration(random.Int64N(int64(l.lasts)*3/4))
			time.AfterFunc(at, func() { store.lose(random.IntN) })
		}
		if err := New(config, faultless{c}).Test(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Checkers = workload.Checkers(checkers.Limits{})
		result = c.Result()
		events = c.History.Events()
	})
	return result, events
}

// check demands that the run is valid exactly if it loses nothing. It returns the history without the loss.
func (l lossTrial) check(t *testing.T) []histories.Event {
	result, events := l.run(t, false)
	if !strings.HasPrefix(result, "valid") {
		t.Errorf("%+v without a loss: %.300s", l, result)
	}
	if result, _ := l.run(t, true); strings.HasPrefix(result, "valid") {
		t.Errorf("%+v with a loss: %.300s", l, result)
	}
	return events
}

func TestNoRunThatLosesTheLastValueOfAKeyIsValid(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(load.Workloads)) {
		if slices.Contains(storesNothing, name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(10) {
				trial := lossTrial{workload: name, seed: seed, lasts: 100 * time.Millisecond, opsPerKey: 4 << (seed % 5)}
				trial.check(t)
				if seed%3 == 0 {
					trial.onlyOn = []string{"n2", "n3"}[seed%2]
					trial.check(t)
				}
			}
			// Few operations for each key give the thousands of keys of a very long run.
			long := lossTrial{workload: name, seed: 7, lasts: 5 * time.Second, opsPerKey: 2}
			workload, _ := load.Workloads[name](load.Options{})
			if _, replacesKeys := workload.(rolling.Workload); !replacesKeys {
				long.lasts /= 5
			}
			if key := unreadKey(long.check(t), 3); key != "" {
				t.Errorf("the key %s was not read on every node", key)
			}
		})
	}
}

// unreadKey returns a key with an acknowledged update that fewer than some nodes have read in the end, or "".
func unreadKey(events []histories.Event, nodes int) string {
	readers := make(map[string]map[string]bool)
	for _, op := range histories.Operations(events) {
		steps, hasSteps := op.Input.Micros()
		if !hasSteps {
			steps = []histories.Micro{{F: op.F, Key: op.Key}}
		}
		for _, step := range steps {
			switch {
			case op.Type != histories.OK, op.F == "acquire", op.F == "delete":
			case op.Final && readers[step.Key] != nil:
				readers[step.Key][op.Node] = true
			case histories.IsUpdate(step.F, histories.Nil):
				readers[step.Key] = make(map[string]bool)
			}
		}
	}
	for key, read := range readers {
		if len(read) < nodes {
			return key
		}
	}
	return ""
}

func TestAWeakerModelAllowsNoLossThatLasts(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(load.Workloads)) {
		for _, modelName := range consistency.Names() {
			model := consistency.Model(modelName)
			workload, _ := load.Workloads[name](load.Options{Nodes: []string{"n1", "n2", "n3"}})
			promiser, hasModels := workload.(workloads.Promiser)
			// An eventual queue may deliver an element again, so it may lose a dequeue.
			if !hasModels || promiser.Promise(model) != nil || name == "queue" && model == consistency.Eventual {
				continue
			}
			t.Run(name+"/"+modelName, func(t *testing.T) {
				for seed, onlyOn := range []string{"", "n2", "", "n3"} {
					trial := lossTrial{workload: name, model: model, onlyOn: onlyOn, lasts: 100 * time.Millisecond, opsPerKey: 4}
					trial.seed = uint64(seed)
					trial.check(t)
				}
			})
		}
	}
}
