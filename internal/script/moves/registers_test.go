package moves

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// These are the registers of changesWith. Each begins with its own number as the value.
const (
	swappedRegister     = 1
	overwrittenRegister = 2
	deletedRegister     = 3
)

// changesWith returns the state after [Registers.Prepare], and the changes of one move, of a system with some updates.
func changesWith(updates ...string) (state map[int64]int64, changes []change) {
	const periods = 10 // These include the overwrite and the delete, and many pairs of swaps after them.
	s := New(Cluster{Updates: updates})
	s.Registers.lastNumber = deletedRegister
	s.Registers.attempt = registerState{unchanged: []int64{overwrittenRegister, deletedRegister}}
	if slices.Contains(updates, register.CAS) {
		s.Registers.attempt.swapped = swappedRegister
		s.Registers.attempt.value = swappedRegister
	}
	for n := range periods * swapPeriod {
		changes = append(changes, s.Registers.nthChange(n))
	}
	state = make(map[int64]int64)
	for _, key := range []int64{swappedRegister, overwrittenRegister, deletedRegister} {
		state[key] = key
	}
	return state, changes
}

// applied returns a state after some changes.
func applied(before map[int64]int64, changes []change) map[int64]int64 {
	state := maps.Clone(before)
	for _, c := range changes {
		// The kind of an operation determines the type of its value, so the conversions need no check.
		pair, _ := c.op.Value.Ints()
		switch {
		case c.op.F == register.Write:
			state[c.key], _ = c.op.Value.Int()
		case c.op.F == register.Delete:
			delete(state, c.key)
		case c.op.F == register.CAS && state[c.key] == pair[0]:
			state[c.key] = pair[1]
		}
	}
	return state
}

func TestChangesHaveEveryUpdateOfTheSystemAndNoOther(t *testing.T) {
	for _, updates := range [][]string{{register.Write}, {register.CAS, register.Delete, register.Write}} {
		t.Run(fmt.Sprint(updates), func(t *testing.T) {
			before, changes := changesWith(updates...)
			used := slices.Compact(slices.Sorted(slices.Values(lists.Map(changes, func(c change) string { return c.op.F }))))
			if !slices.Equal(used, updates) {
				t.Errorf("a system with %q gets %q, want all of its updates and no other", updates, used)
			}
			if applied(before, changes)[overwrittenRegister] == before[overwrittenRegister] {
				t.Errorf("with %q no register is overwritten, want one", updates)
			}
		})
	}
}

// A snapshot that is written from the live state has the effects of entries after its index, which are applied again.
func TestEntriesThatAreAppliedTwiceLeaveAnotherState(t *testing.T) {
	// This many changes always include both swaps of a pair.
	const repeated = swapPeriod + 1
	// A repeated swap changes the state, whereas repeated writes and deletes do not.
	for update, wantDifference := range map[string]bool{register.CAS: true, register.Delete: false} {
		t.Run(update, func(t *testing.T) {
			before, changes := changesWith(register.Write, update)
			correct := applied(before, changes)
			for index := 0; index+repeated <= len(changes); index++ {
				end := index + repeated
				restored := applied(applied(before, changes[:end]), changes[index:])
				if differs := !maps.Equal(restored, correct); differs != wantDifference {
					t.Errorf("with the entries %d to %d repeated, the state %v differs from %v: %t, want %t",
						index, end, restored, correct, differs, wantDifference)
				}
			}
		})
	}
}

// succeedingClient is a client whose operations succeed at once.
type succeedingClient struct{}

func (succeedingClient) Ready(context.Context, string) error { return nil }
func (succeedingClient) Close() error                        { return nil }

func (succeedingClient) Perform(_ context.Context, op workloads.Op) clientloop.Answer {
	return clientloop.Answer{Node: op.Node}
}

func TestChangesGoOnWhenTheKeysThatAreFollowedAreUsedUp(t *testing.T) {
	withPlayer(t, Cluster{Marks: marks.In(register.Usual, systems.Queues{})}, func(s *Player) {
		loop := &clientloop.Loop{
			Clock: s.cluster.Clock, Open: func(string, bool) clientloop.Client { return succeedingClient{} },
			Record: func(e histories.Event) histories.Event { return e },
		}
		s.cluster.Callers = loop.NewCallers()
		s.work = clock.NewGroup(s.ctx, s.cluster.Clock)
		defer s.work.Stop()
		const usedUp = int64(keyscan.LastKey - keyscan.FirstKey + 1) // No further key is tracked in the files.
		const changes = 2
		s.Clients.usedKeys = usedUp
		s.Registers.ChangeUntil("n1", "n2", changes, func() Observation { return Observation{} })
		if got := s.Clients.usedKeys - usedUp; got < changes {
			t.Errorf("ChangeUntil wrote %d further keys, want at least %d", got, changes)
		}
	})
}
