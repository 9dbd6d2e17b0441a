package conform

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads/collections"
)

// sets is a store of sets, and its client.
type sets struct {
	systems.System
	systems.KV
	bug      string
	elements map[string][]int64
}

func (s *sets) Open(clusters.Cluster, string) (systems.KV, error) { return s, nil }
func (s *sets) Close() error                                      { return nil }
func (s *sets) PerformsAll(workload string) bool                  { return workload == "set" }

func (s *sets) PerformByName(_ context.Context, _, f, key string, value histories.Value) (histories.Reply, error) {
	element, adds := value.Int()
	switch {
	case !adds:
		return histories.Reply{Value: histories.Ints(s.elements[key]...)}, nil
	case s.bug == "refuses":
		return histories.Reply{}, errors.New("no answer rule matches: 404")
	case s.bug != "loses" || element%5 != 0:
		s.elements[key] = append(s.elements[key], element)
	}
	return histories.Reply{}, nil
}

func TestTheOperationsOfAWorkloadAreChecked(t *testing.T) {
	w, err := collections.NewSets(collections.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for bug, want := range map[string]string{
		"":        "kept: ",
		"refuses": "broken: no add succeeded without any fault: no answer rule matches: 404",
		"loses":   "broken: without any fault: ",
	} {
		b := &bench{System: &sets{bug: bug, elements: make(map[string][]int64)}, Cluster: &store{}}
		outcome, seen := b.performWorkload(t.Context(), w)
		if got := string(outcome) + ": " + seen; !strings.HasPrefix(got, want) {
			t.Errorf("a store that %q: %s, want %s", bug, got, want)
		}
	}
}
