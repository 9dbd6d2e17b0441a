//go:build linux

package simulator

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// writeLimit is the time for the answer to one write after healing.
const writeLimit = 4 * answerLimit

// writeToGroups demands a write of each Raft group, until one does not accept it.
func (t *test) writeToGroups() (met bool) {
	if t.Load.Placement == nil {
		return true
	}
	keys := t.Load.Placement.Keys
	for _, group := range slices.SortedFunc(maps.Keys(keys), histories.CompareGroups) {
		if !t.demandWrite(histories.Event{Key: histories.WriteHealed, Group: group}, keys[group], t.Nodes()) {
			return false
		}
	}
	return true
}

// probe demands a write of the healed cluster, and then one with each node paused if the job asks for that.
func (t *test) probe() {
	met := t.demandWrite(histories.Event{Key: histories.WriteHealed}, readyKey, t.Nodes())
	for _, node := range t.Nodes() {
		if !met || !t.ProbeEachNode {
			return
		}
		outside(t.nodes[node].host.Pause)
		others := schedule.Without(t.Nodes(), []string{node})
		met = t.demandWrite(histories.Event{Key: histories.WriteStopped, Node: node}, readyKey, others)
		outside(t.nodes[node].host.Resume)
	}
}

// demandWrite asks the nodes in turn until one accepts a write, and records the result in the event.
func (t *test) demandWrite(e histories.Event, key string, nodes []string) (met bool) {
	e.F, e.Since = histories.Probed, time.Since(t.began)
	end := time.Now().Add(t.ProbeLimit)
	err := t.put(nodes[0], key)
	for try, late := 1, 0; err != nil && late < len(nodes); try++ { // each node has a try after the limit
		if time.Sleep(pollEvery); time.Now().After(end) {
			late++
		}
		err = t.put(nodes[try%len(nodes)], key)
	}
	if err != nil {
		e.Error = fmt.Sprintf("%.200s", err)
	}
	t.observed(e)
	return err == nil
}

func (t *test) put(node, key string) error {
	client, _ := t.system.Open(t, node)   // only a client program can fail here
	defer func() { _ = client.Close() }() // nothing is lost with a connection
	ctx, cancel := context.WithTimeout(context.Background(), writeLimit)
	defer cancel()
	_, err := client.Put(ctx, key, 1)
	return err
}
