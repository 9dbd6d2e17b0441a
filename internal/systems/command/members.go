package command

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
)

// Members is how the members are listed and changed. In these templates, `.Node` is the node that is changed. A call
// that uses `.Group` changes only that Raft group.
type Members struct {
	// List is the call with which a node lists the members. It is required.
	List *MemberList `yaml:"list"`
	// Add adds a voter. Without this call, a starting node must itself ask the cluster to add it.
	Add *MemberCall `yaml:"add,omitempty"`
	// StartFirst is true if a node must run before it is added.
	StartFirst bool `yaml:"start-first,omitempty"`
	// AddLearner adds a member without a vote.
	AddLearner *MemberCall `yaml:"add-learner,omitempty"`
	// Promote turns a learner into a voter.
	Promote *MemberCall `yaml:"promote,omitempty"`
	// Demote turns a voter into a learner. It needs Promote.
	Demote *MemberCall `yaml:"demote,omitempty"`
	// Remove removes a member.
	Remove *MemberCall `yaml:"remove,omitempty"`
	// Replace removes a member and adds a voter with another ID on the same node, in one call.
	Replace *MemberCall `yaml:"replace,omitempty"`
	// Exits is a regular expression for the error with which a node may exit when it is removed, or while it joins.
	Exits string `yaml:"exits,omitempty"`
	// NoStatusWhenRemoved is true if a node must not be asked for its status during its removal.
	NoStatusWhenRemoved bool `yaml:"no-status-when-removed,omitempty"`
	// Timeout replaces `admin-timeout` for the calls under `members`, and for `transfer`.
	Timeout time.Duration `yaml:"timeout,omitempty"`

	exits *regexp.Regexp
}

// MemberCall is a call that changes the members or the leader. An answer that means `ok` must prove that the change is
// committed.
type MemberCall struct {
	Call `yaml:",inline"`
	// On is the node that gets the call: `leader` (the default), or `node` for the one that is changed.
	On string `yaml:"on,omitempty"`
}

// The values of MemberCall.On.
const (
	onLeader = "leader"
	onNode   = "node"
)

// MemberList is how a node reports the members. The selectors and templates after Each and Match apply to each member.
type MemberList struct {
	Call `yaml:",inline"`
	// Each selects an array with an element for each member, or an object with the IDs of the members as its keys.
	Each string `yaml:"each,omitempty"`
	// Match replaces Each by a regular expression. Every match is one member.
	Match string `yaml:"match,omitempty"`
	// Node selects the name, address or URL of the member's node, and may be a template. The default is the ID.
	Node string `yaml:"node,omitempty"`
	// ID selects the ID, a number or a string. The default is the member's key if `each` selects an object, and the
	// member's node otherwise.
	ID string `yaml:"id,omitempty"`
	// Learner is a template that tests `.Answer`, and gives `true` for a member without a vote.
	Learner string `yaml:"learner,omitempty"`
	// Joint is a template that gives `true` for a member whose vote is being changed by joint consensus.
	Joint string `yaml:"joint,omitempty"`

	match          *regexp.Regexp
	each, node, id selector
	nodeTemplate   textTemplate
	learner, joint *condition
}

// changes returns the calls of the file by their keys.
func (m *Members) changes() map[string]*MemberCall {
	return map[string]*MemberCall{
		"add": m.Add, "add-learner": m.AddLearner, "promote": m.Promote, "demote": m.Demote, "remove": m.Remove,
		"replace": m.Replace,
	}
}

// startsFirst reports whether a node that joins is started before it is a member.
func (m *Members) startsFirst() bool { return m.Add == nil || m.StartFirst }

// changesMembers reports whether the file has the key members or transfer.
func (s *Spec) changesMembers() bool { return s.Members != nil || s.Transfer != nil }

// tryJoining executes the templates of a node that joins, which may take other branches.
func (s *Spec) tryJoining(view nodeView) error {
	if s.Members == nil || s.changesOneGroup() {
		return nil
	}
	view.Joins = true
	view.Incarnation = 1
	for _, t := range slices.Concat(s.start, s.env) {
		if err := t.try(&view); err != nil {
			return err
		}
	}
	return nil
}

// compileMembers validates the keys members and transfer.
func (s *Spec) compileMembers() (err error) {
	switch {
	case !s.changesMembers():
		return nil
	case s.Status == nil:
		return errors.New("status: want one with members or transfer, because their calls go to the leader")
	case s.changesOneGroup():
		if err := s.checkGroupChanges(); err != nil {
			return err
		}
	case s.groupCount() > 1 && s.MaxGroups == 0:
		return errors.New("members, transfer: without .Group they apply only to a single Raft group, but the file has " +
			"several")
	}
	if s.Transfer != nil {
		if err := s.Transfer.compile(s, "transfer", "transfer"); err != nil {
			return err
		}
	}
	m := s.Members
	if m == nil {
		return nil
	}
	if err := m.check(s.Data != "" || s.changesOneGroup()); err != nil {
		return err
	}
	changes := m.changes()
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		if changes[key] == nil {
			continue
		}
		f := key + "-member" // for the client program, to which "add" is an operation of a workload
		if key == "add-learner" {
			f = key
		}
		if err := changes[key].compile(s, "members."+key, f); err != nil {
			return err
		}
	}
	if m.NoStatusWhenRemoved && s.Status.Method == "" {
		return errors.New("members.no-status-when-removed: it applies only to a status that is a request")
	}
	m.exits, err = expression("members.exits", m.Exits)
	if err != nil {
		return err
	}
	if m.exits != nil && m.exits.MatchString("") {
		return fmt.Errorf("members.exits: %q matches every line, so it would excuse every crash", m.Exits)
	}
	return m.List.compile(s)
}

// check rejects a set of changes with which a node could not become a voter again, or that no fault would use.
func (m *Members) check(hasData bool) error {
	makesLearners := m.AddLearner != nil || m.Demote != nil
	switch {
	case m.List == nil:
		return errors.New("members.list: want the call that lists the members, which proves each change")
	case m.Timeout < 0 || m.Timeout > maxAdminTimeout:
		return fmt.Errorf("members.timeout: %s: want a duration of up to 10m, such as 5s", m.Timeout)
	case makesLearners && m.Promote == nil:
		return errors.New("members.promote: want it with add-learner or demote, because each learner gets its vote again")
	case !makesLearners && m.Promote != nil:
		return errors.New("members.promote: want add-learner or demote too, because there is no learner without them")
	case makesLearners && m.List.Learner == "":
		return errors.New("members.list.learner: want a template that gives true for a member without a vote")
	case m.Remove == nil && (m.Add != nil || m.AddLearner != nil):
		return errors.New("members.remove: want it with add, because only a removed node is added; if adding a node " +
			"replaces the member with the same address, write that call as members.replace")
	case m.AddLearner != nil && m.Add == nil:
		return errors.New("members.add: want it with add-learner; it may be the same call")
	case m.StartFirst && m.Add == nil:
		return errors.New("members.start-first: it applies only to add; without add a node is always started first")
	case !hasData && (m.Remove != nil || m.Replace != nil):
		return errors.New("data: want it with members, because a node joins without the data that it had")
	}
	return nil
}

func (c *MemberCall) compile(spec *Spec, where, f string) error {
	if !slices.Contains([]string{"", onLeader, onNode}, c.On) {
		return fmt.Errorf("%s.on: %q: want leader or node", where, c.On)
	}
	if spec.Members != nil {
		c.timeout = spec.Members.Timeout
	}
	return spec.compileCall(where, f, &c.Call, spec.memberSample())
}

func (l *MemberList) compile(spec *Spec) (err error) {
	const where = "members.list"
	if (l.Each == "") == (l.Match == "") {
		return errors.New(where + ": want either each or match, to divide the answer into members")
	}
	l.timeout = spec.Members.Timeout
	if err := spec.compileCall(where, "list-members", &l.Call, spec.memberSample()); err != nil {
		return err
	}
	var problems [6]error
	l.match, problems[0] = expression(where+".match", l.Match)
	l.each, problems[1] = parseSelector(where+".each", l.Each)
	l.id, problems[2] = parseSelector(where+".id", l.ID)
	l.learner, problems[3] = parseCondition(where+".learner", l.Learner)
	l.joint, problems[4] = parseCondition(where+".joint", l.Joint)
	if strings.Contains(l.Node, ".Answer") {
		l.nodeTemplate, problems[5] = parseTemplate(where+".node", l.Node)
	} else {
		l.node, problems[5] = parseSelector(where+".node", l.Node)
	}
	return cmp.Or(problems[:]...)
}

// listedMember is a member with its ID as the system writes it. The number in Member.ID is not set by the list.
type listedMember struct {
	clusters.Member
	id      string
	voteErr error // why the template learner has failed, so that the member counts as a voter
}

// read returns the members in an answer, sorted by their nodes.
func (l *MemberList) read(answer httpAnswer, nodeAt func(string) string) (list []listedMember, err error) {
	var parts []httpAnswer
	if l.match == nil {
		parts, err = l.each.elements(answer)
		if err != nil {
			return nil, fmt.Errorf("members at %s: %w: %s", l.Each, err, excerpt(answer.data))
		}
	} else {
		for _, groups := range l.match.FindAllSubmatch(answer.data, -1) {
			parts = append(parts, httpAnswer{data: groups[0], groups: groups})
		}
	}
	for _, part := range parts {
		member, err := l.readMember(part, nodeAt)
		if err != nil {
			return nil, fmt.Errorf("%w: %s", err, excerpt(answer.data))
		}
		list = append(list, member)
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("the answer has no members: %s", excerpt(answer.data))
	}
	slices.SortFunc(list, func(a, b listedMember) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.id, b.id))
	})
	same := func(a, b listedMember) bool { return a.Member == b.Member && a.id == b.id }
	return slices.CompactFunc(list, same), nil // an answer may name the leader twice
}

func (l *MemberList) readMember(part httpAnswer, nodeAt func(string) string) (m listedMember, err error) {
	data := reportView{Answer: part.element}
	if part.element == nil {
		data.Answer = decode(part.data)
	}
	m.id = part.to.Group // the key of the element
	if l.ID != "" {
		m.id, err = l.id.find(part)
		if err != nil {
			return m, fmt.Errorf("id at %s: %w", l.ID, err)
		}
	}
	name := m.id
	switch {
	case l.nodeTemplate.parsed != nil:
		name, err = l.nodeTemplate.fill(data)
	case l.Node != "" || name == "":
		name, err = l.node.find(part) // without a selector it is the whole element
	}
	if err != nil {
		return m, fmt.Errorf("node at %s: %w", l.Node, err)
	}
	m.id = cmp.Or(m.id, name)
	m.Node = nodeAt(strings.TrimSpace(name))
	if m.Node == "" { // the list would seem to lack a member, and accuse the system
		return m, fmt.Errorf("the member %q is no name or address of a node: select one with members.list.node", name)
	}
	isLearner, err := l.learner.holds(data, data.Answer)
	m.Voter = !isLearner
	m.voteErr = err
	m.Joint, _ = l.joint.holds(data, data.Answer) // many answers omit false fields
	return m, nil
}
