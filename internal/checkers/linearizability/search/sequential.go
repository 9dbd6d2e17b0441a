package search

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/anishathalye/porcupine"
)

// CheckSequential searches for a legal order that agrees with the order of each client, whatever the times of
// operations on different clients are: sequential consistency (Lamport, 1979). An operation that never returned may be
// missing.
//
// The next operation is one of those that a client did first. Operations that started early are tried first, since most
// systems nearly follow real time. As in [Check], a legal read is put next without an alternative.
func CheckSequential(ctx context.Context, model Model, operations []porcupine.Operation, limits Limits) Result {
	m := &modelStates{
		operations: operations, do: stepOf(ctx, model.Model), reads: model.Reads, equal: model.Equal, hash: model.Hash,
	}
	m.begin(model.Model)
	s := &sequence{states: m, clients: make(map[int]*client), marks: make([]mark, len(operations))}
	order := make([]int, len(operations))
	random := rand.NewPCG(0x9e3779b97f4a7c15, uint64(len(operations)))
	for i := range order {
		order[i], s.marks[i] = i, mark{random.Uint64(), random.Uint64()}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(operations[a].Call, operations[b].Call) })
	s.rank = make([]int, len(operations))
	for rank, i := range order {
		s.rank[i] = rank
		c := s.clients[operations[i].ClientId]
		if c == nil {
			c = new(client)
			s.clients[operations[i].ClientId] = c
			s.order = append(s.order, c)
		}
		c.operations = append(c.operations, i)
		if operations[i].Return != Never {
			s.left++
		}
	}
	return s.run(ctx, limits)
}

// client has the operations of a client in their order.
type client struct {
	operations []int
	done       int // how many of them are in the order
}

type sequence struct {
	states  *modelStates
	clients map[int]*client
	order   []*client
	rank    []int // of an operation among all, by call
	marks   []mark
	left    int // completed operations that are not in the order
	frames  []sequenceFrame
}

type sequenceFrame struct {
	client *client
	before int32 // the state before its operation
	only   bool  // no alternative needs to be tried
}

func (s *sequence) run(ctx context.Context, limits Limits) Result {
	const interval = 1 << 10 // steps between two checks of the limits
	tried := newTried(len(s.marks))
	state, set := s.states.first(), mark{}
	after := -1 // the rank of the last alternative that was tried here
	for steps := int64(1); s.left > 0; steps++ {
		if steps%interval == 0 {
			switch {
			case ctx.Err() != nil:
				return Result{Reason: context.Cause(ctx).Error(), Steps: steps}
			case limits.Memory > 0 && tried.bytes+s.states.bytes() > limits.Memory:
				return Result{Reason: "the memory budget ended", Steps: steps}
			case limits.Steps > 0 && steps*int64(len(s.order)) > limits.Steps: // each may try all clients
				return Result{Reason: "the limit of steps was reached", Steps: steps}
			}
		}
		next, result, only := s.next(state, set, after)
		if next == nil {
			last := len(s.frames) - 1
			for last >= 0 && s.frames[last].only {
				_, set = s.undo(set)
				last--
			}
			if last < 0 {
				return Result{Outcome: Illegal, Steps: steps}
			}
			after = s.rank[s.frames[last].client.operations[s.frames[last].client.done-1]]
			state, set = s.undo(set)
			continue
		}
		operation := next.operations[next.done]
		if set = set.with(s.marks[operation]); !tried.add(len(s.frames), set.with(ofState(result))) {
			set = set.with(s.marks[operation])
			if after = s.rank[operation]; only {
				after = math.MaxInt // no alternative is better
			}
			continue
		}
		s.frames = append(s.frames, sequenceFrame{next, state, only})
		next.done++
		if s.states.operations[operation].Return != Never {
			s.left--
		}
		state, after = result, -1
	}
	return Result{Outcome: Linearizable}
}

// next returns the client whose operation is tried next, and the state after it: a legal read, or the first legal
// operation by rank behind after. It returns nil if there is none.
func (s *sequence) next(state int32, set mark, after int) (next *client, result int32, only bool) {
	lowest := math.MaxInt
	for _, c := range s.order {
		if c.done == len(c.operations) {
			continue
		}
		operation := c.operations[c.done]
		rank := s.rank[operation]
		reads := s.states.changesNothing(operation)
		if rank <= after || rank >= lowest && !reads {
			continue
		}
		if to, ok := s.states.step(state, operation, set.with(s.marks[operation])); ok {
			if reads {
				return c, to, true
			}
			next, result, lowest = c, to, rank
		}
	}
	return next, result, false
}

// undo removes the last operation from the order.
func (s *sequence) undo(set mark) (int32, mark) {
	last := s.frames[len(s.frames)-1]
	s.frames = s.frames[:len(s.frames)-1]
	last.client.done--
	operation := last.client.operations[last.client.done]
	if s.states.operations[operation].Return != Never {
		s.left++
	}
	return last.before, set.with(s.marks[operation])
}
