package command

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/systems"
)

// This file asks a node about itself: for its status and its state, which it may have for each of several Raft groups.

const (
	statusLimit    = 500 * time.Millisecond
	groupsAskedMax = 16 // at the same time, if each has its own request
)

// ByGroup is how a node reports on several Raft groups. The other selectors and templates then apply to each group.
type ByGroup struct {
	// PerGroup is true if the request is sent once for each `.Group`.
	PerGroup bool `yaml:"per-group,omitempty"`
	// Each selects an array with an element for each Raft group, or an object with the names of the groups as its keys.
	Each string `yaml:"each,omitempty"`
	// Group selects the name of the group in an element. A status that does not name its group may belong to any of them.
	Group string `yaml:"group,omitempty"`
	// Incarnation selects a value that changes when a group is deleted and created again under the same name.
	Incarnation string `yaml:"incarnation,omitempty"`

	each, group, incarnation selector
}

func (b *ByGroup) isSet() bool { return b.PerGroup || b.Each != "" || b.Group != "" }

func (b *ByGroup) compile(where, match string) (err error) {
	switch {
	case b.PerGroup && b.Each+b.Group != "":
		return fmt.Errorf("%s: want either per-group, or each and group", where)
	case b.Group != "" && (b.Each == "") == (match == ""):
		return fmt.Errorf("%s.group: want either each or, in a status, match to divide the answer into groups", where)
	case b.Incarnation != "" && !b.isSet():
		return fmt.Errorf("%s.incarnation: want per-group, each or group too", where)
	}
	if b.each, err = parseSelector(where+".each", b.Each); err != nil {
		return err
	}
	if b.group, err = parseSelector(where+".group", b.Group); err != nil {
		return err
	}
	b.incarnation, err = parseSelector(where+".incarnation", b.Incarnation)
	return err
}

// split returns the part of the answers about each group, with the group's name and incarnation in to.Group.
func (b *ByGroup) split(answers []httpAnswer, match *regexp.Regexp) (parts []httpAnswer, err error) {
	switch {
	case b.Each != "":
		if parts, err = b.each.elements(answers[0]); err != nil {
			return nil, fmt.Errorf("groups at %s: %w", b.Each, err)
		}
	case b.Group != "":
		for _, groups := range match.FindAllSubmatch(answers[0].data, -1) {
			parts = append(parts, httpAnswer{data: groups[0], groups: groups})
		}
	default:
		for _, answer := range answers {
			parts = append(parts, answer.matching(match))
		}
	}
	for i := range parts {
		part := &parts[i]
		if b.Group != "" {
			if part.to.Group, err = b.group.find(*part); err != nil {
				return nil, fmt.Errorf("group at %s: %w", b.Group, err)
			}
		}
		if part.to.Group == "" && b.isSet() {
			return nil, errors.New("a group has no name: select it with the key group")
		}
		if b.Incarnation != "" {
			incarnation, err := b.incarnation.find(*part)
			if err != nil {
				return nil, fmt.Errorf("incarnation of the group %s at %s: %w", part.to.Group, b.Incarnation, err)
			}
			part.to.Group = incarnationOf(part.to.Group, incarnation)
		}
	}
	return parts, nil
}

// incarnationOf returns a group as in [histories.GroupStatus].
func incarnationOf(name, incarnation string) string {
	return strings.TrimSuffix(name+"#"+incarnation, "#")
}

// elements returns the selected array or object as one answer for each element. Its key is in to.Group.
func (p selector) elements(a httpAnswer) (parts []httpAnswer, err error) {
	found, err := p.locate(a)
	if len(p.steps) == 0 {
		found = decode(a.data)
	}
	switch found := found.(type) {
	case []any:
		for _, element := range found {
			parts = append(parts, httpAnswer{element: element, header: a.header})
		}
	case map[string]any:
		for _, name := range slices.SortedFunc(maps.Keys(found), histories.CompareGroups) {
			parts = append(parts, httpAnswer{element: found[name], header: a.header, to: operation{Group: name}})
		}
	case nil:
	default:
		return nil, errors.New("want a JSON array or object")
	}
	return parts, err
}

// matching returns the answer with the groups of a regular expression, which may be nil.
func (a httpAnswer) matching(match *regexp.Regexp) httpAnswer {
	if match != nil && a.groups == nil {
		a.groups = match.FindSubmatch(a.data)
	}
	return a
}

// status asks a node for its status. Role and term can be from different times, unless the file says that
// they are consistent.
func (s *System) status(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	if s.withholdsStatus(ctx, c, node) {
		return histories.Status{}, fmt.Errorf("status of %s: not requested, since the node is being removed", node)
	}
	spec := s.spec.Status
	answers, err := s.askGroups(ctx, c, node, &spec.call, spec.PerGroup)
	if err != nil {
		return histories.Status{}, fmt.Errorf("status of %s: %w", node, err)
	}
	spec.showToWatcher(ctx, answers[0], node)
	return spec.readAll(answers, node, s.nodeAt(c))
}

// showToWatcher tells the watcher of a context, if there is one, about a field for the role that an answer lacks. The
// node still counts as a follower, because some servers omit a flag that is false.
func (s *Status) showToWatcher(ctx context.Context, answer httpAnswer, node string) {
	watcher := attached.To(ctx).OnStatus
	if watcher == nil || s.isSet() {
		return
	}
	_, err := s.leads(answer, node)
	missing := missingKey.FindStringSubmatch(fmt.Sprint(err))
	if missing == nil {
		watcher(nil)
		return
	}
	watcher(fmt.Errorf("the status has no field %s, which status.leader tests: %s answered %s", missing[1], node,
		excerpt(answer.data)))
}

// nodeAt returns a function that finds the node which an answer names; "" for none.
func (s *System) nodeAt(c clusters.Cluster) func(string) string {
	ports := s.Ports()
	return func(text string) string { return systems.NodeAt(c, ports, text) }
}

func (s *System) statusLine(c clusters.Cluster, node string) []string {
	s.commandsRunIn.Store(&c)
	// After an error there is no command, and the run reports the mistake.
	argv, _ := s.commandLine(s.spec.Status.call.command, s.viewOf(c, node), c.Host(node).Dir())
	return argv
}

// statusByCommand runs the status command, which succeeds by its exit status alone.
func (s *System) statusByCommand(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error) {
	call := s.spec.Status.call
	call.Answers = nil
	answer, err := s.call(ctx, c, &call, invocation{node: node})
	if err != nil {
		return histories.Status{}, err
	}
	s.spec.Status.showToWatcher(ctx, answer, node)
	return s.spec.Status.readAll([]httpAnswer{answer}, node, s.nodeAt(c))
}

func (s *System) parseStatus(node, output string) (histories.Status, error) {
	nodeAt := func(string) string { return "" }
	if c := s.commandsRunIn.Load(); c != nil {
		nodeAt = s.nodeAt(*c)
	}
	return s.spec.Status.readAll([]httpAnswer{{data: []byte(output)}}, node, nodeAt)
}

// readAll returns the status of a node. A node or a group without a term or a leader is up.
func (s *Status) readAll(answers []httpAnswer, node string, nodeAt func(string) string) (histories.Status, error) {
	if !s.isSet() {
		status, _ := s.read(answers[0], node)
		return status, nil
	}
	parts, err := s.split(answers, s.match)
	if err != nil {
		return histories.Status{}, fmt.Errorf("status of %s: %w", node, err)
	}
	groups := make([]histories.GroupStatus, len(parts))
	for i, part := range parts {
		groups[i].Group = part.to.Group
		groups[i].Status, _ = s.read(part, node)
		if s.Members != "" {
			found, err := s.members.locate(part) // a new replica may not know them yet
			s.members.note(part, err == nil)
			groups[i].Members = nodesOf(wordsOf(found), nodeAt)
		}
	}
	return histories.Status{Up: true, Groups: &groups}, nil
}

// wordsOf returns the elements of a JSON array, or the words of a text.
func wordsOf(found any) (words []string) {
	elements, _ := found.([]any)
	for _, element := range elements {
		words = append(words, fmt.Sprint(element))
	}
	if text, is := found.(string); is {
		return strings.FieldsFunc(text, separates)
	}
	return words
}

// nodesOf returns the sorted nodes of members. One that is no node stays as it is, so that it still counts for quorums.
func nodesOf(members []string, nodeAt func(string) string) []string {
	for i, member := range members {
		members[i] = cmp.Or(nodeAt(member), member)
	}
	slices.Sort(members)
	return members
}

// read returns the role and the term from an answer. It reads what it can: the error says what it cannot.
func (s *Status) read(answer httpAnswer, node string) (histories.Status, error) {
	status := histories.Status{Up: true, Loose: !s.Consistent, Role: "follower"}
	answer = answer.matching(s.match).decodeOnce()
	leads, problem := s.leads(answer, node)
	if leads {
		status.Role = "leader"
		status.Leader = node
	}
	for _, index := range s.indexes(&status) {
		*index.value, _ = index.in(answer) // a node may omit an index that it does not have yet
	}
	if s.term.steps != nil {
		term, err := s.term.noteInteger(answer)
		if err != nil {
			status.Loose = true // Otherwise all leaders would seem to have the same term.
			return status, errors.Join(problem, fmt.Errorf("term at %s: %w", s.Term, err))
		}
		status.Term = uint64(max(term, 0))
	}
	return status, problem
}

// statusIndex is an index that a status may have.
type statusIndex struct {
	key, text string // in the system file
	selector  *selector
	value     *uint64
}

// indexes returns the indexes, with their fields in a status.
func (s *Status) indexes(of *histories.Status) []statusIndex {
	return []statusIndex{
		{"last", s.Last, &s.last, &of.Last}, {"commit", s.Commit, &s.commit, &of.Commit},
		{"snapshot", s.Snapshot, &s.snapshot, &of.Snapshot},
	}
}

// in returns the index in an answer. A log that counts from 0 may report -1 for none.
func (i statusIndex) in(answer httpAnswer) (index uint64, found bool) {
	if i.text == "" {
		return 0, false
	}
	number, err := i.selector.noteInteger(answer)
	if err != nil {
		return 0, false
	}
	return uint64(max(number, 0)), true
}

// describeIndexes returns what an answer has at each index that the system file selects, such as ", commit 7".
func (s *Status) describeIndexes(answer httpAnswer) (text string) {
	for _, index := range s.indexes(new(histories.Status)) {
		if value, found := index.in(answer.matching(s.match)); found {
			text += fmt.Sprintf(", %s %d", index.key, value)
		} else if index.text != "" {
			text += fmt.Sprintf(", no %s index at %s", index.key, index.text)
		}
	}
	return text
}

// leads reports whether the answer means that the node leads. The template's data is the decoded answer, as
// .Answer, and the node's name, as .Node.
func (s *Status) leads(a httpAnswer, node string) (bool, error) {
	answer := a.element
	if answer == nil && json.Unmarshal(a.data, &answer) != nil {
		answer = string(a.data)
	}
	return s.leader.holds(reportView{Answer: answer, Node: node}, answer)
}

// state asks a node for a digest of what it has applied.
func (s *System) state(ctx context.Context, c clusters.Cluster, node string) (state histories.State, err error) {
	spec := s.spec.State
	var answers []httpAnswer
	if spec.Program {
		state, err = s.stateByProgram(ctx, c, node)
	} else if answers, err = s.askGroups(ctx, c, node, &spec.call, spec.PerGroup); err == nil {
		state, err = spec.readAll(answers)
	}
	if err != nil {
		return histories.State{}, fmt.Errorf("state of %s: %w", node, err)
	}
	return state, nil
}

func (s *State) readAll(answers []httpAnswer) (histories.State, error) {
	if !s.isSet() {
		return s.read(answers[0])
	}
	parts, err := s.split(answers, nil)
	state := histories.State{Groups: make(map[string]histories.State)}
	for _, part := range parts {
		if state.Groups[part.to.Group], err = s.read(part); err != nil {
			return state, fmt.Errorf("group %s: %w", part.to.Group, err)
		}
	}
	return state, err
}

func (s *State) read(answer httpAnswer) (state histories.State, err error) {
	at, err := s.at.integer(answer)
	if err != nil {
		return state, fmt.Errorf("at %s: %w", s.At, err)
	}
	state = histories.State{At: uint64(at), Parts: make(map[string]string)}
	for name, where := range s.parts {
		if state.Parts[name], err = where.find(answer); err != nil {
			return state, fmt.Errorf("%s at %s: %w", name, s.Parts[name], err)
		}
	}
	return state, nil
}

// askGroups sends a request once, or once for each group. It omits the groups that do not answer, because each may be a
// process of its own, and returns an error only if none does.
func (s *System) askGroups(
	ctx context.Context, c clusters.Cluster, node string, call *Call, perGroup bool,
) ([]httpAnswer, error) {
	if !perGroup {
		answer, err := s.ask(ctx, c, node, call, "")
		return []httpAnswer{answer}, err
	}
	answers := make([]httpAnswer, len(s.spec.names))
	var asking errgroup.Group
	asking.SetLimit(groupsAskedMax)
	for i, group := range s.spec.names {
		asking.Go(func() (err error) {
			answers[i], err = s.ask(ctx, c, node, call, group)
			return err
		})
	}
	err := asking.Wait()
	if answers = slices.DeleteFunc(answers, func(a httpAnswer) bool { return a.to.Group == "" }); len(answers) == 0 {
		return nil, err
	}
	return answers, nil
}

// sampleOperation returns data for the templates of the requests status and state, which have a .Group.
func sampleOperation(*nodeView) any { return operation{Key: "k", Value: int64(1), Expected: int64(1)} }

// ask sends a request about the node itself or one of its groups, not about a key.
func (s *System) ask(
	ctx context.Context, c clusters.Cluster, node string, call *Call, group string,
) (httpAnswer, error) {
	about := operation{Group: group}
	port, err := s.spec.portOf(about)
	if err != nil {
		return httpAnswer{}, histories.InHarness(err)
	}
	in := invocation{node: node, view: about, about: about, port: port}
	if call.Port != "" { // the steps before it then go to "client", as those of other calls do
		in.port = ""
	}
	answer, err := s.call(ctx, c, call, in)
	if err != nil {
		return httpAnswer{}, err
	}
	return answer, nil
}

// dialer returns the addresses at which a client reaches the ports of a node.
func dialer(c clusters.Cluster, node string) func(port string) string {
	return func(port string) string { return c.Dial(clusters.Client, node, port) }
}
