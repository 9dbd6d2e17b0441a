package membership

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

func memberOf(list []clusters.Member, node string) (clusters.Member, bool) {
	i := slices.IndexFunc(list, func(m clusters.Member) bool { return m.Node == node })
	if i < 0 {
		return clusters.Member{}, false
	}
	return list[i], true
}

func votersIn(list []clusters.Member) int {
	return len(lists.Filter(list, func(m clusters.Member) bool { return m.Voter }))
}

// Describe lists members for people.
func Describe(list []clusters.Member) string {
	return lists.Join(list, ", ", func(m clusters.Member) string {
		if m.Unnumbered && m.Voter {
			return m.Node
		}
		if m.Unnumbered {
			return m.Node + " learner"
		}
		return faultspec.DescribeMember(m.Node, m.ID, m.Voter)
	})
}

// numberOf returns the number of a member as a further part of a sentence, if the system has one.
func numberOf(m clusters.Member) string {
	if m.Unnumbered {
		return ""
	}
	return fmt.Sprintf(", member %d", m.ID)
}

// condition is what a list must show.
type condition func([]clusters.Member) bool

func anyList([]clusters.Member) bool { return true }

func listed(node string) condition {
	return func(list []clusters.Member) bool { _, present := memberOf(list, node); return present }
}

func notListed(node string) condition {
	return func(list []clusters.Member) bool { return !listed(node)(list) }
}

// listedAs is true for a node that is a voter or a learner, and another member than one with that ID.
func listedAs(node string, state faultspec.State, not uint64) condition {
	return func(list []clusters.Member) bool {
		m, present := memberOf(list, node)
		return present && m.ID != not && m.Voter == (state == faultspec.Voter) && !m.Joint
	}
}

const poll = 20 * time.Millisecond

// await waits until a majority of the voters returns the same list, and it meets a condition. Only another change can
// undo what they agree on.
func (m *Members) await(ctx context.Context, goal string, met condition) ([]clusters.Member, error) {
	for {
		agree := make(map[string]int)
		var views []string
		for _, view := range m.views(ctx) {
			if view.err != nil {
				views = append(views, fmt.Sprintf("%s does not answer (%v)", view.node, view.err))
				continue
			}
			views = append(views, fmt.Sprintf("%s lists %s", view.node, Describe(view.list)))
			if self, present := memberOf(view.list, view.node); !present || !self.Voter || !met(view.list) {
				continue
			}
			key := fmt.Sprint(view.list)
			if agree[key]++; agree[key] > votersIn(view.list)/2 {
				return view.list, nil
			}
		}
		if !wait.Sleep(ctx, poll) {
			return nil, fmt.Errorf("no majority of the voters lists %s (%w): %s", goal, ctx.Err(), strings.Join(views, "; "))
		}
	}
}

// view is the list of one node.
type view struct {
	node string
	list []clusters.Member
	err  error
}

// views asks all nodes at the same time, since a paused node takes long.
func (m *Members) views(ctx context.Context) []view {
	views := make([]view, len(m.names))
	var asked sync.WaitGroup
	for i, name := range m.names {
		asked.Go(func() {
			list, err := m.system.List(ctx, name)
			views[i] = view{name, list, err}
			if self, present := memberOf(list, name); present && err == nil {
				m.node(name, func(n *node) { n.joinedAs = self.ID })
			}
		})
	}
	asked.Wait()
	return views
}

// change makes changes, and waits until a majority of the voters lists members that meet a condition. The caller has
// the turn.
func (m *Members) change(
	ctx context.Context, goal string, met condition, changes ...clusters.MemberChange,
) ([]clusters.Member, error) {
	m.unsure, m.changed = true, true
	if err := m.system.Change(ctx, changes...); err != nil {
		m.unsure = histories.Outcome(err) != histories.Fail
		return nil, err
	}
	list, err := m.await(ctx, goal, met)
	m.unsure = err != nil
	return list, err
}

// present returns the present members. The caller has the turn.
//
// A change without an answer may have been made, or may still be made. It is in the log before all later writes, or
// never will be. So a node that has answered a later write knows the outcome.
func (m *Members) present(ctx context.Context) ([]clusters.Member, error) {
	if m.restarted.Swap(false) && m.changed {
		m.unsure = true
	}
	if !m.unsure {
		list, err := m.await(ctx, "any members", anyList)
		if err != nil || m.ready == nil || !m.lacksKnownMember(list) {
			return list, err
		}
	}
	node, err := m.anyReady(ctx)
	if err != nil {
		return nil, err
	}
	known, err := m.system.List(ctx, node)
	if err != nil {
		return nil, err
	}
	list, err := m.await(ctx, Describe(known), func(list []clusters.Member) bool { return slices.Equal(list, known) })
	m.unsure = err != nil
	return list, err
}

// lacksKnownMember reports whether a list lacks a node that was last seen as a member and still has its data. A
// write must confirm such a list, because a node that replays its log can list an early configuration in which it is
// the only voter, and thus a majority. Trusting that list would erase the data of members that were never removed.
func (m *Members) lacksKnownMember(list []clusters.Member) bool {
	return slices.ContainsFunc(m.names, func(name string) bool {
		state := m.stateOf(name)
		hasData := state.forgotten != cmp.Or(state.id, unknownMember)
		return state.listed != faultspec.Removed && hasData && notListed(name)(list)
	})
}

// anyReady returns a node that has answered a write and a read since the call.
func (m *Members) anyReady(ctx context.Context) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ready := make(chan string, len(m.names))
	err := wait.ForEach(m.names, func(node string) error {
		err := m.ready(ctx, node)
		if err == nil {
			ready <- node
			cancel() // the others
		}
		return err
	})
	select {
	case node := <-ready:
		return node, nil
	default:
		return "", err
	}
}

// note records what the cluster lists a node as, and returns its state.
func (m *Members) note(name string, list []clusters.Member) (state node) {
	m.node(name, func(n *node) {
		switch member, present := memberOf(list, name); {
		case !present:
			n.listed = faultspec.Removed
		case member.Voter:
			n.listed, n.id = faultspec.Voter, member.ID
		default:
			n.listed, n.id = faultspec.Learner, member.ID
		}
		state = n.copy()
	})
	return state
}
