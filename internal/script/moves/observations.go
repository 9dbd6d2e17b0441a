package moves

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
)

// Observation is what a script has found out about a part of its situation, at the time at which it has looked.
type Observation struct {
	sight sight
	text  string // the evidence, or else what is missing
}

// sight is how well a condition was observed. Of several observations the highest value counts.
type sight int

const (
	seen    sight = iota
	late          // it was not seen this time, for example between two polls, so another attempt may see it
	hidden        // no attempt can see it in this system
	refuted       // the contrary was seen
)

// IsSeen reports whether the condition was seen to hold.
func (o Observation) IsSeen() bool { return o.sight == seen && o.text != "" }

// IsRefuted reports whether the contrary of the condition was seen.
func (o Observation) IsRefuted() bool { return o.sight == refuted }

// Seen returns the observation of something that a script has seen.
func Seen(format string, args ...any) Observation {
	return Observation{seen, fmt.Sprintf(format, args...)}
}

// Hidden returns the observation of something that cannot be seen. The text says what would show it.
func Hidden(format string, args ...any) Observation {
	return Observation{hidden, fmt.Sprintf(format, args...)}
}

// Saw is like [Seen] for a condition on statuses. Polls can miss a state, so a false condition refutes nothing.
func Saw(holds bool, format string, args ...any) Observation {
	if holds {
		return Seen(format, args...)
	}
	return Observation{late, "no attempt saw that " + fmt.Sprintf(format, args...)}
}

// All returns the observation that several conditions hold together.
func All(observations ...Observation) (all Observation) {
	var texts []string
	for _, o := range observations {
		if o.sight > all.sight {
			all.sight = o.sight
			texts = nil
		}
		if o.sight == all.sight && o.text != "" && !slices.Contains(texts, o.text) {
			texts = append(texts, o.text)
		}
	}
	all.text = strings.Join(texts, "; ")
	return all
}

// Confirm records the evidence that the situation of the rule has occurred. The rule is blamed only for failures after
// the first call, so that must precede the move at which a broken system goes wrong. Later calls add conditions.
//
// An attempt whose situation is refuted continues to its end, because it may still find another bug.
func (s *Player) Confirm(observations ...Observation) {
	if !s.isActive() {
		return
	}
	o := All(observations...)
	switch o.sight {
	case seen:
		s.record(evidence.ScriptConfirmed, o.text)
	case late, hidden:
		s.record(evidence.ScriptUnobserved, o.text)
	case refuted:
		s.record(evidence.ScriptRefuted, o.text)
	}
	s.attempt.situation = All(s.attempt.situation, o)
}

// Acknowledged observes the last write that was acknowledged.
func (s *Player) Acknowledged() Observation {
	latest := s.attempt.latest
	return Seen("%s acknowledged %s%s", latest.node, keyName(latest.key), histories.InTerm(" in term %d", latest.term))
}

// TookEffect observes a fault, and quotes the proof of the nemesis if that is a single line.
func (s *Player) TookEffect(f *Fault) Observation {
	state := s.stateOf(f)
	if !state.effective {
		return Saw(false, "the fault %s took effect", f.kind.fault)
	}
	text := fmt.Sprintf(f.kind.begins, lists.And(f.nodes))
	if len(state.proof) == 1 {
		text += " (" + answers.Shorten(strings.TrimPrefix(state.proof[0], f.nodes[0]+": ")) + ")"
	}
	return Seen("%s", text)
}

// CutInTime observes that the last move on the links came so soon after the last acknowledgement that the followers
// cannot have heard of the commit. It needs [Player.Delay].
func (s *Player) CutInTime() Observation {
	return s.Followed(s.attempt.partition, s.attempt.delay)
}

// Followed observes that a fault took effect within some time after the last acknowledgement.
func (s *Player) Followed(f *Fault, within time.Duration) Observation {
	if !s.isActive() {
		return Observation{}
	}
	latest := s.attempt.latest
	after := s.stateOf(f).since - latest.endedAt
	if after >= within {
		return Saw(false, "the %s came within %s of the acknowledgement", f.kind.fault, words.Duration(within))
	}
	return Seen("the %s came %s after %s acknowledged %s", f.kind.fault, words.Duration(after), latest.node,
		keyName(latest.key))
}

// FollowedCut observes that a fault took effect within the time of some elections after the last move on the links.
func (s *Player) FollowedCut(f *Fault, elections float64) Observation {
	if !s.isActive() {
		return Observation{}
	}
	after := s.stateOf(f).since - s.stateOf(s.attempt.partition).since
	if within := s.timeOf(elections); after >= within {
		return Saw(false, "the fault %s came within %s of the cut", f.kind.fault, words.Duration(within))
	}
	return Seen(f.kind.begins+" %s after the cut", lists.And(f.nodes), words.Duration(after))
}

// WithTerms returns an observation that rests on terms, unless the nodes report none.
func (s *Player) WithTerms(o Observation) Observation {
	if !s.hasTerms {
		return Hidden("%s would show the elections", cmp.Or(s.cluster.StatusAdvice, "`status` with the current `term`"))
	}
	return o
}

// campaignTime is the time within which a node without a leader campaigns, in elections. A measured election ends with
// the shorter of two timeouts.
const campaignTime = 3

// AwaitCampaign waits until one of some nodes, which had followed the leader of a term and have lost it some elections
// ago, campaigns. If the statuses do not show that, it waits until that is likely.
func (s *Player) AwaitCampaign(ago float64, term uint64, nodes ...string) Observation {
	limit := float64(campaignTime)
	if !s.hasTerms || s.hidesCampaigns {
		limit = 1
	}
	o := Hidden("a node that campaigns keeps its term, as with PreVote, so its status shows no campaign")
	campaigns := func(node string) bool {
		status := s.Status(node)
		does := status.Term > term || status.Role == "candidate" || status.Role == "precandidate"
		if does {
			o = Seen("%s campaigns%s", node, histories.InTerm(" in term %d", status.Term))
		}
		return does
	}
	s.Watch(max(limit-ago, 0.1), func() bool { return s.hasTerms && slices.ContainsFunc(nodes, campaigns) })
	s.hidesCampaigns = o.sight == hidden
	return s.WithTerms(o)
}

// SawUp observes that [Player.IsUp] has an answer for a node. The format has a verb for the node.
func (s *Player) SawUp(node string, want follow.Answer, format string) Observation {
	answer := s.IsUp(node)
	if answer == follow.Unknown {
		advice := cmp.Or(s.cluster.StatusAdvice, "`status` as a request or with `program: true`")
		return Hidden("%s would show whether %s was up", advice, node)
	}
	return Saw(answer == want, format, node)
}

// StillLeads observes that a node which has lost its quorum says that it leads.
func (s *Player) StillLeads(node string) Observation {
	if !s.hasRoles {
		return Hidden("%s would show whether %s still led", cmp.Or(s.cluster.StatusAdvice, "`status` with a `term`"), node)
	}
	return Saw(s.Leads(node), "%s still took itself for the leader after a read", node)
}
