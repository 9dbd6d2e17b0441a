package invariants

import (
	"slices"
	"strings"
)

// Conf is a configuration of the cluster. It is joint if it has outgoing voters: then a decision needs a
// majority of both sets (Raft paper 6). [Decode] sorts its lists.
type Conf struct {
	Voters    []string `json:"voters"`
	Outgoing  []string `json:"outgoing,omitempty"`
	Learners  []string `json:"learners,omitempty"`
	Next      []string `json:"next,omitempty"` // outgoing voters that become learners
	AutoLeave bool     `json:"auto,omitempty"`
}

// String lists the voters, of a joint configuration both sets, and the learners.
func (c *Conf) String() string {
	text := strings.Join(c.Voters, " ")
	if c.joint() {
		text += " and " + strings.Join(c.Outgoing, " ")
	}
	if len(c.Learners) > 0 {
		text += "; learners: " + strings.Join(c.Learners, " ")
	}
	return "{" + text + "}"
}

func (c *Conf) sort() {
	for _, names := range [...][]string{c.Voters, c.Outgoing, c.Learners, c.Next} {
		slices.Sort(names)
	}
}

func (c *Conf) joint() bool { return len(c.Outgoing) > 0 }

func (c *Conf) equal(d *Conf) bool {
	return slices.Equal(c.Voters, d.Voters) && slices.Equal(c.Outgoing, d.Outgoing) &&
		slices.Equal(c.Learners, d.Learners) && slices.Equal(c.Next, d.Next) && c.AutoLeave == d.AutoLeave
}

// votes reports whether the node is an incoming or outgoing voter.
func (c *Conf) votes(node string) bool {
	return slices.Contains(c.Voters, node) || slices.Contains(c.Outgoing, node)
}

func (c *Conf) members(node string) bool {
	return c.votes(node) || slices.Contains(c.Learners, node) || slices.Contains(c.Next, node)
}

// quorum reports whether the agreeing nodes are a majority of each set of voters.
func (c *Conf) quorum(agrees func(node string) bool) bool {
	return majority(c.Voters, agrees) && (!c.joint() || majority(c.Outgoing, agrees))
}

func majority(voters []string, agrees func(node string) bool) bool {
	count := 0
	for _, v := range voters {
		if agrees(v) {
			count++
		}
	}
	return count > len(voters)/2
}

// follows returns why a configuration must not follow another one directly; "" if it may. Every majority
// of one must share a node with every majority of the other, or two leaders could be elected in one term
// (dissertation 4.1 and 4.3).
func (c *Conf) follows(before *Conf) string {
	switch {
	case c.equal(before):
		return ""
	case before.joint() && c.joint():
		return "one joint configuration follows another"
	case before.joint() && !slices.Equal(before.Voters, c.Voters):
		return "the configuration after a joint one does not have its incoming voters"
	case c.joint() && !slices.Equal(before.Voters, c.Outgoing):
		return "the outgoing voters are not the previous voters"
	case !before.joint() && !c.joint() && difference(before.Voters, c.Voters) > 1:
		return "more than one voter changes at once"
	}
	return ""
}

// difference counts the names that are in only one list.
func difference(a, b []string) int {
	count := 0
	for _, pair := range [...][2][]string{{a, b}, {b, a}} {
		for _, name := range pair[0] {
			if !slices.Contains(pair[1], name) {
				count++
			}
		}
	}
	return count
}
