package follow_test

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/systems"
)

var a, b, c, d = follow.NthKey(1), follow.NthKey(2), follow.NthKey(3), follow.NthKey(4)

// change returns a change that was seen at a time, and not yet two nanoseconds before.
func change(kind keyscan.Kind, file int, by time.Duration, keys ...follow.Key) follow.Change {
	return follow.Change{Kind: kind, File: file, After: by - 2, By: by, Keys: keyscan.KeysOf(keys...)}
}

// compacting stores and syncs a, copies it into a second file, and then loses first one file and then the other.
var compacting = []follow.Change{
	change(follow.Stored, 1, 10, a), change(follow.Synced, 1, 20, a), change(follow.Stored, 2, 30, a),
	change(follow.Gone, 1, 40, a), change(follow.Gone, 2, 50, a),
}

func TestAnAnswerIsUnknownUnlessTheObservationsDecideIt(t *testing.T) {
	r := &follow.Record{Nodes: map[string]follow.Node{
		"layer":     {Changes: compacting, Until: 60, SeesSyncs: true},
		"polled":    {Changes: compacting[:1], Until: 60},
		"partial":   {Changes: compacting[:1], Until: 60, Partial: true},
		"encrypted": {Until: 60, SeesSyncs: true},
	}}
	for _, c := range []struct {
		node          string
		key           follow.Key
		at            time.Duration
		holds, synced follow.Answer
	}{
		{"layer", a, 8, follow.No, follow.No},
		{"layer", a, 9, follow.Unknown, follow.No},
		{"layer", a, 10, follow.Yes, follow.No},
		{"layer", a, 20, follow.Yes, follow.Yes},
		{"layer", a, 45, follow.Yes, follow.Yes},
		{"layer", a, 49, follow.Unknown, follow.Unknown},
		{"layer", a, follow.Latest, follow.No, follow.No},
		{"layer", a, 61, follow.Unknown, follow.Unknown},
		{"polled", a, follow.Latest, follow.Yes, follow.Unknown},
		{"polled", b, 30, follow.No, follow.No},
		{"partial", a, 30, follow.Yes, follow.Unknown},
		{"partial", b, 30, follow.Unknown, follow.Unknown},
		{"encrypted", a, 30, follow.Unknown, follow.Unknown},
		{"absent", a, 30, follow.Unknown, follow.Unknown},
	} {
		holds, synced := r.Holds(c.node, c.key, c.at), r.IsSynced(c.node, c.key, c.at)
		if holds != c.holds || synced != c.synced {
			t.Errorf("%+v: holds is %d, and synced is %d", c, holds, synced)
		}
	}
}

func TestANilRecordKnowsNothing(t *testing.T) {
	var r *follow.Record
	_, known := r.Lag(a, 0)
	if r.Holds("n1", a, 0) != follow.Unknown || r.SeesSyncs("n1") || r.Path(a) != nil || r.Copies("n1") != nil || known {
		t.Error("a nil record has given an answer")
	}
}

func TestThePathOfAKeyJoinsTheFilesOfEachNode(t *testing.T) {
	r := &follow.Record{Nodes: map[string]follow.Node{
		"n1": {Changes: compacting},
		"n2": {Changes: []follow.Change{change(follow.Stored, 1, 15, a, b), change(follow.Replaced, 1, 25)}},
		"n3": {Changes: []follow.Change{change(follow.Stored, 1, 5, c), change(follow.Replaced, 1, 25)}},
	}}
	want := []follow.Step{
		{Node: "n1", Kind: follow.Stored, After: 8, By: 10}, {Node: "n2", Kind: follow.Stored, After: 13, By: 15},
		{Node: "n1", Kind: follow.Synced, After: 18, By: 20}, {Node: "n2", Kind: follow.Replaced, After: 23, By: 25},
		{Node: "n1", Kind: follow.Gone, After: 48, By: 50},
	}
	if got := r.Path(a); !slices.Equal(got, want) {
		t.Errorf("the path is %v, want %v", got, want)
	}
	if lag, known := r.Lag(a, 9); lag != 4 || !known {
		t.Errorf("the lag is %d (%t), want that of the second node", lag, known)
	}
	if _, known := r.Lag(b, 9); known {
		t.Error("a key on one node of three has a lag")
	}
}

func TestACopyHasKeysThatTheNodeHadBefore(t *testing.T) {
	log := []follow.Change{
		change(follow.Stored, 1, 10, a), change(follow.Synced, 1, 15, a), change(follow.Stored, 1, 20, b),
	}
	for name, test := range map[string]struct {
		changes []follow.Change
		want    []follow.Copy
	}{
		"a new segment": {append(log[:3:3], change(follow.Stored, 2, 30, c, d)), nil},
		"the file of the state machine": {
			append(log[:3:3], follow.Change{Kind: follow.Stored, File: 2, Old: true, Keys: keyscan.KeysOf(a, b)}), nil,
		},
		"its own snapshot": {
			append(log[:3:3], change(follow.Stored, 2, 30, a, b)), []follow.Copy{{File: 2, After: 28, By: 30}},
		},
		"a received snapshot": {
			append(log[:3:3], change(follow.Stored, 2, 30, a, b, c, d)),
			[]follow.Copy{{Fresh: keyscan.KeysOf(c, d), File: 2, After: 28, By: 30}},
		},
		"a snapshot in two writes": {
			append(log[:3:3], change(follow.Stored, 2, 30, c), change(follow.Stored, 2, 31, a)),
			[]follow.Copy{{Fresh: keyscan.KeysOf(c), File: 2, After: 28, By: 30}},
		},
		"a node that never appends": {
			append(log[:1:1], change(follow.Stored, 2, 30, a, b, c), change(follow.Gone, 1, 30, a)), nil,
		},
	} {
		r := &follow.Record{Nodes: map[string]follow.Node{"n1": {Changes: test.changes}}}
		if got := r.Copies("n1"); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: the copies are %v, want %v", name, got, test.want)
		}
	}
}

func TestTheKeyOfAWriteIsFoundInEveryWorkload(t *testing.T) {
	for _, workload := range []string{"register", "set", "queue", "list-transactions", "ranges", "bank", "counter"} {
		m := marks.In(workload, systems.Queues{Keys: 1})
		op := m.WriteOp(m.Key(b.String()), int64(b))
		if key, _ := follow.KeyOf(histories.Operation{Key: op.Key, Input: op.Value}); key != b {
			t.Errorf("%s: the key is %s, want %s", workload, key, b)
		}
	}
	if key, is := follow.KeyOf(histories.Operation{Key: "k3", Input: histories.Int(3)}); is {
		t.Errorf("an operation of a workload has the key %s", key)
	}
}

func FuzzNoStoredRecordBreaksAQuery(f *testing.F) {
	f.Add([]byte(`{"nodes":{"n1":{"changes":[{"kind":"stored","keys":[[-5,7000009],[3,1]],"file":1}]}}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var r follow.Record
		if json.Unmarshal(data, &r) != nil {
			return
		}
		r.Copies("n1")
		if r.Holds("n1", a, follow.Latest) == follow.Yes && len(r.Path(a)) == 0 {
			t.Error("a node has a key that has no path")
		}
	})
}
