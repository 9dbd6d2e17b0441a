package model

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"go.starlark.net/starlark"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// This file decides on which keys the clients work.
//
// Each indeterminate change can double the search for an order, so a key can take only a few of them. But an
// application forgets its state in a failover, which is when the changes time out. So a team of clients leaves its key
// during an outage, and returns to it with the first answer. Teams also return to older keys, which a snapshot may have
// reached.

const (
	clientsPerTeam = 3
	// A visit of a key ends after this many answers, or this many indeterminate changes.
	answersPerVisit, unknownPerVisit = 30, 2
	// A key with this many answers gets no further visit, and it never has more indeterminate changes than this.
	maxAnswers, maxUnknown = 150, 4
	// maxResting limits the keys to which a team may return.
	maxResting = 6
)

type key struct {
	name             string
	answers, unknown int
	// open counts the changes that have not completed.
	open int
	// earlier has the completed operations by thread.
	earlier map[int]starlark.Tuple
}

func (k *key) isUsable() bool { return k.answers < maxAnswers && k.unknown < maxUnknown }

// hasRoom reports whether the key could bear it if a further change became indeterminate, and all open ones too.
func (k *key) hasRoom() bool { return k.unknown+k.open < maxUnknown }

// team is the clients that work on the same key.
type team struct {
	current *key
	// answers and unknown count the operations of the present visit.
	answers, unknown int
	// interrupted is the key that the team has left in an outage, or nil.
	interrupted *key
	resting     []*key
}

type keys struct {
	teams []team
	made  int
	// answered has the names of the keys that have had an answer.
	answered []string
}

func newKeys(threads int) *keys {
	return &keys{teams: make([]team, (threads+clientsPerTeam-1)/clientsPerTeam)}
}

// of returns the key of a thread.
func (all *keys) of(thread int) *key {
	t := &all.teams[thread/clientsPerTeam]
	if t.current == nil || t.current.unknown >= maxUnknown {
		all.made++
		t.visit(&key{name: fmt.Sprint("m", all.made), earlier: make(map[int]starlark.Tuple)})
	}
	return t.current
}

// visit begins a visit. If the key is nil, the team gets a new one.
func (t *team) visit(k *key) {
	t.current = k
	t.answers = 0
	t.unknown = 0
}

// note takes a completed operation of a thread.
func (all *keys) note(thread int, k *key, op *histories.Operation, random *rand.Rand) {
	t := &all.teams[thread/clientsPerTeam]
	if op.F != declared.Read {
		k.open--
	}
	switch {
	case op.Type == histories.OK:
		if k.answers == 0 {
			all.answered = append(all.answered, k.name)
		}
		k.answers++
		if k == t.current {
			t.noteAnswer(random)
		}
	case op.Type == histories.Info && op.F != declared.Read:
		k.unknown++
		if k == t.current {
			t.noteUnknown()
		}
	}
}

func (t *team) noteAnswer(random *rand.Rand) {
	t.answers++
	if t.interrupted == nil && t.answers < answersPerVisit {
		return
	}
	t.resting = slices.DeleteFunc(append(t.resting, t.current), func(k *key) bool { return !k.isUsable() })
	next := t.interrupted
	t.interrupted = nil
	if at := random.IntN(maxResting); next == nil && at < len(t.resting) {
		next = t.resting[at]
		t.resting = slices.Delete(t.resting, at, at+1)
	}
	if next != nil && !next.isUsable() {
		next = nil
	}
	t.resting = t.resting[max(0, len(t.resting)-maxResting):]
	t.visit(next)
}

func (t *team) noteUnknown() {
	t.unknown++
	if t.unknown < unknownPerVisit {
		return
	}
	if t.interrupted == nil && t.current.answers > 0 {
		t.interrupted = t.current
	}
	t.visit(nil)
}

// latest returns the names of the last keys that have had an answer.
func (all *keys) latest(most int) []string { return all.answered[max(0, len(all.answered)-most):] }
