package reference

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/simulation/faults"
	"github.com/capsize-raft/capsize/raftnode/files/crashfs"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/replica"
)

// place is what a host is to the cluster.
type place struct {
	want     faults.Member
	asked    bool   // the nemesis has ever wanted something
	replaced int    // the last step for which another member was to take its place
	lost     uint64 // the member whose data is gone. It must not run again: it would vote twice in a term
	evidence string // that the host is what it must be; empty: it is not, as far as is known
}

const (
	memberPoll  = 20 * time.Millisecond
	memberTicks = int(2 * time.Second / tick) // for the leader to make a change
)

// emptyWrite is an entry of the log that changes no key and no revision.
var emptyWrite = replica.Request{Command: kv.Command{Op: kv.Delete, Key: "a key that does not exist"}}

// want sets what a host must be, and lets the operator change the members.
func (c *cluster) want(node string, want faults.Member) {
	h := c.host(node)
	h.place.want, h.place.asked, h.place.evidence = want, true, ""
	if c.wants++; c.conditions.impatient {
		c.after(0, func() { c.hasten(c.wants, 0) })
	}
	if !c.operating {
		c.operating = true
		c.after(0, func() { c.goThread(c.operate) })
	}
}

// isMember returns the evidence that a host is what it must be; nothing as long as it is not.
func (c *cluster) isMember(node string) string {
	h := c.host(node)
	if !h.place.asked {
		return node + " is a voter since the start"
	}
	return h.place.evidence
}

// operate changes one member after the other until each host is what it must be. Like the client of a real cluster it
// asks the leader and may get no answer. Such a change is in the log before a later write, or never will be: so
// operate writes before it looks at the members.
func (c *cluster) operate(t *thread) {
	left := func(h *host) bool { return h.place.asked && h.place.evidence == "" }
	for turn := 0; slices.ContainsFunc(c.hosts, left); turn++ {
		wants := c.wants
		if list := c.askLeader(t, emptyWrite); list != nil && wants == c.wants { // or hasten may have outdated the list
			for i := range c.hosts {
				h := c.hosts[(turn+i)%len(c.hosts)] // a member whose change is refused must not stop the others
				if changes := h.nextChanges(list); changes != nil {
					c.askLeader(t, replica.Request{Kind: replica.Reconfigure, Changes: changes})
					break
				}
			}
		}
		t.sleepUntil(c.now + memberPoll)
	}
	c.operating = false
}

const (
	hastyRequests = 8
	// leastVoters stay voters. With two, a demoted leader can leave the other voter without a quorum for ever.
	leastVoters = 3
)

// hasten asks each node that believes that it leads for the promotions and demotions that are wanted, several times and
// whether or not another change is under way. So changes overlap, and some of them need a joint configuration.
func (c *cluster) hasten(wants, asked int) {
	if wants != c.wants || asked == hastyRequests {
		return
	}
	for _, h := range c.hosts {
		if p := h.process; p != nil {
			p.input(func() error {
				if changes := p.hastyChanges(); changes != nil {
					q := replica.Request{Kind: replica.Reconfigure, Changes: changes, Ticks: electionTicks}
					p.request(q, func(replica.Reply, error) {})
				}
				return nil
			})
		}
	}
	c.after(c.around(tick<<c.random.IntN(4)), func() { c.hasten(wants, asked+1) })
}

// hastyChanges returns the changes of votes that are wanted, if the node leads. Often it adds a change that has no
// effect, but must wait for earlier ones like any other, and takes a joint configuration together with another.
func (p *process) hastyChanges() (changes []replica.Change) {
	if p.replica.Status().Role != raft.Leader {
		return nil
	}
	c, list := p.host.cluster, p.replica.Members()
	voters := len(lists.Filter(list, func(m replica.MemberStatus) bool { return m.Voter && !m.Joint }))
	for _, m := range list {
		switch h := c.byMember[m.ID]; {
		case h == nil || h.place.evidence != "":
		case !m.Voter && h.place.want.State == faultspec.Voter && h.process != nil:
			changes = append(changes, replica.Change{Op: replica.Promote, Name: m.Name})
		case m.Voter && h.place.want.State == faultspec.Learner && voters > leastVoters && c.canSpare(h, list, voters):
			changes, voters = append(changes, replica.Change{Op: replica.Demote, Name: m.Name}), voters-1
		}
	}
	other := list[c.random.IntN(len(list))]
	changed := slices.ContainsFunc(changes, func(change replica.Change) bool { return change.Name == other.Name })
	if changes == nil || !changed && c.chance(2) {
		changes = append(changes, replica.Change{Op: replica.Update, Name: other.Name, Address: other.Address})
	}
	return changes
}

// askLeader passes a request to the leader, and returns the members after it; nil without an answer, or if it was
// refused.
func (c *cluster) askLeader(t *thread, q replica.Request) []replica.MemberStatus {
	leader, limit := c.leader(), time.Duration(memberTicks)*tick
	if leader == "" {
		return nil
	}
	var answered []replica.MemberStatus
	end := c.now + limit
	q.Ticks = memberTicks
	conn := &connection{thread: t, home: leader}
	err := conn.exchange(leader, limit, func(p *process, answer func(error)) {
		if c.now >= end {
			return // the connection was closed: a late change would be made beside others
		}
		p.request(q, func(reply replica.Reply, err error) {
			if err == nil && reply.Outcome == replica.Done {
				answered = p.replica.Members()
			}
			answer(err)
		})
	})
	if err != nil {
		return nil
	}
	return answered
}

// nextChanges returns the changes that bring a host closer to what it must be; nil if it is that, or must wait.
// list has the present members.
func (h *host) nextChanges(list []replica.MemberStatus) []replica.Change {
	member, voters := replica.MemberStatus{}, 0
	for _, m := range list {
		if m.Joint {
			return nil // a change is under way
		}
		if m.Voter {
			voters++
		}
		if m.Name == h.name {
			member = m
		}
	}
	p, listed := &h.place, member.ID != 0
	change := func(op replica.ChangeOp) []replica.Change {
		return []replica.Change{{Op: op, Name: h.name, Address: h.name}}
	}
	if h.member.ID != 0 && h.member.ID != member.ID {
		h.forget() // it was removed
	}
	if !listed {
		p.lost = 0 // a member that is listed later is a new one
	}
	switch {
	case p.want.State == faultspec.Removed && listed:
		if member.Voter && !h.cluster.canSpare(h, list, voters-1) {
			return nil
		}
		return change(replica.Remove)
	case p.want.State == faultspec.Removed:
		p.evidence = h.name + " is no member: " + describe(list)
		return nil
	case !listed:
		p.replaced = max(p.replaced, p.want.Replaced)
		if p.want.AtOnce {
			return change(replica.AddVoter)
		}
		return change(replica.AddLearner)
	case p.want.Replaced > p.replaced:
		if !h.cluster.canSpare(h, list, voters) {
			return nil
		}
		p.replaced = p.want.Replaced
		h.forget()
		fallthrough
	case member.ID == p.lost:
		return append(change(replica.Remove), change(replica.AddVoter)...)
	}
	return h.vote(member, list, voters)
}

// vote lets the host run as the member that is listed, and returns the change of its vote that is left.
func (h *host) vote(member replica.MemberStatus, list []replica.MemberStatus, voters int) []replica.Change {
	if h.member.ID == 0 {
		h.member.ID = member.ID
		h.cluster.byMember[member.ID] = h
		if h.wanted {
			h.start()
		}
	}
	p, votes := &h.place, h.place.want.State == faultspec.Voter
	switch {
	case member.Voter && !votes:
		if h.cluster.canSpare(h, list, voters-1) {
			return []replica.Change{{Op: replica.Demote, Name: h.name}}
		}
	case !member.Voter && votes:
		if h.process != nil {
			return []replica.Change{{Op: replica.Promote, Name: h.name}}
		}
	case !votes, !h.wanted, h.paused, h.process != nil && h.process.votes():
		p.evidence = fmt.Sprintf("%s is member %d: %s", h.name, member.ID, describe(list))
	}
	return nil
}

// votes reports whether the node has applied that it is a voter.
func (p *process) votes() bool {
	return slices.ContainsFunc(p.replica.Members(), func(m replica.MemberStatus) bool {
		return m.ID == p.host.member.ID && m.Voter
	})
}

// canSpare reports whether a majority of that number of voters has its data without a host's.
func (c *cluster) canSpare(without *host, list []replica.MemberStatus, voters int) bool {
	whole := 0
	for _, m := range list {
		if h := c.byMember[m.ID]; m.Voter && h != nil && h != without {
			whole++
		}
	}
	return 2*whole > voters
}

// forget ends the host's process, and removes its data.
func (h *host) forget() {
	wanted, paused := h.wanted, h.paused
	h.kill("")
	h.wanted, h.paused = wanted, paused
	delete(h.cluster.byMember, h.member.ID)
	h.place.lost, h.member.ID = h.member.ID, 0
	h.opened = nil
	h.disk.FS = crashfs.New(h.cluster.random.Uint64())
	h.disk.keys.NamesChanged()
}

func describe(list []replica.MemberStatus) string {
	var each []string
	for _, m := range list {
		role := "learner"
		if m.Voter {
			role = "voter"
		}
		each = append(each, identity(m.ID, m.Name)+" "+role)
	}
	return "the leader lists " + cmp.Or(strings.Join(each, ", "), "no member")
}
