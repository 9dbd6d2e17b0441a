package harness

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/control"
)

// stateTimeout limits one request: a node may have to read all its data.
const stateTimeout = 5 * time.Second

// recordStates asks every node for its state and records the answers. It repeats that until all nodes have reported the
// state after the same change, or the limit is over. No client may write meanwhile.
func (d *deployment) recordStates(ctx context.Context, recorder *histories.Recorder, limit time.Duration) {
	if d.can.State == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	reported := make(map[string]histories.State)
	for {
		errs := d.readStates(ctx, func(node string, state histories.State) {
			before, known := reported[node]
			reported[node], state.Groups = state, maps.Clone(state.Groups)
			maps.DeleteFunc(state.Groups, func(group string, now histories.State) bool {
				earlier, has := before.Groups[group]
				return has && sameState(earlier, now)
			})
			if known && sameState(before, state) && len(state.Groups) == 0 {
				return
			}
			recorder.Record(histories.Event{
				Process: histories.Observer, Type: histories.Info, F: "state", Node: node, State: &state,
			})
		})
		maps.DeleteFunc(reported, func(node string, _ histories.State) bool { return d.run.isLost(node) })
		if len(errs) == 0 && histories.SameChange(slices.Collect(maps.Values(reported))) ||
			len(d.run.notLost(d.cluster.Nodes())) == 0 {
			return
		}
		if !control.Sleep(ctx, requestRate.interval) {
			for node, err := range errs {
				if _, known := reported[node]; known {
					continue // the limit canceled the request; the earlier answer counts
				}
				recorder.Record(histories.Event{
					Process: histories.Observer, Type: histories.Info, F: "state", Node: node, Error: err.Error(),
				})
			}
			return
		}
	}
}

// catchUp returns when no node reports a state before the newest of the first answers, or when ctx ends.
func (d *deployment) catchUp(ctx context.Context) {
	if d.can.State == nil {
		return
	}
	var goal uint64
	for first := true; ; first = false {
		var reached []uint64
		d.readStates(ctx, func(_ string, state histories.State) { reached = append(reached, state.At) })
		if first && len(reached) > 0 {
			goal = slices.Max(reached)
		}
		if len(reached) == 0 || slices.Min(reached) >= goal || !control.Sleep(ctx, requestRate.interval) {
			return
		}
	}
}

// readStates asks all nodes concurrently and calls report with each state. It returns the errors by node.
func (d *deployment) readStates(ctx context.Context, report func(string, histories.State)) map[string]error {
	var mu sync.Mutex
	errs := make(map[string]error)
	var requests sync.WaitGroup
	for _, node := range d.run.notLost(d.cluster.Nodes()) {
		requests.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, stateTimeout)
			defer cancel()
			state, err := d.can.State(ctx, d.cluster, node)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs[node] = err
				return
			}
			report(node, state)
		})
	}
	requests.Wait()
	return errs
}

func sameState(a, b histories.State) bool { return a.At == b.At && maps.Equal(a.Parts, b.Parts) }
