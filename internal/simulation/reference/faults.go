package reference

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/damage"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/simulation/faults"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/raftnode/trace"
)

// faults returns the functions by which a schedule injects faults into the cluster. Those of an empty
// cluster show which faults exist.
func (c *cluster) faults() faults.Cluster {
	cluster := faults.Cluster{
		Nodes: c.options.Nodes, Leader: c.leader, Cut: c.cut, Shape: c.shape, Transfer: c.transfer,
		Groups: c.polled, Reset: c.reset,
		// A node cannot stop within a write, and its files have no older versions.
		Lacks: []string{faultspec.KillPoints, faultspec.DataFiles},
		Kill:  func(node, lost string) { c.host(node).kill(lost) },
		Start: func(node string) {
			h := c.host(node)
			h.wanted = true
			h.start()
		},
		Pause:    func(node string) { c.host(node).pause(true) },
		Resume:   func(node string) { c.host(node).pause(false) },
		Rate:     func(node string, rate float64) { c.host(node).setRate(rate) },
		Affected: func(node string, rule faultspec.Rule) bool { return c.host(node).disk.rules().HasFired(rule) },
		Disk: func(node string, rules []faultspec.Rule) {
			h := c.host(node)
			h.disk.set(rules)
			if len(rules) == 0 && h.wanted {
				h.start() // the process may have exited because of the disk
			}
		},
	}
	changesFiles := func(s schedule.Step) bool { return s.About().Effect.ChangesFiles }
	if slices.ContainsFunc(c.options.Schedule.Steps, changesFiles) {
		cluster.Runs = func(node string) bool { return c.host(node).process != nil }
		cluster.Damage = func(node string, r damage.Request) (damage.Reply, error) { return c.host(node).damage(r) }
		cluster.WriteSize = c.writeSize()
	}
	if !c.options.Groups.several() {
		cluster.Want, cluster.Member = c.want, c.isMember
	}
	return cluster
}

// recordFault records an event of the nemesis, with the evidence that the nemesis does not have.
func (c *cluster) recordFault(e histories.Event) {
	fault := e.Fault
	switch {
	case len(fault.Proof) > 0:
	case fault.Phase == histories.TookEffect && schedule.Step{Fault: fault.Name}.About().Effect.DisturbsDisk:
		for _, node := range fault.Nodes {
			var affected int64
			for _, rule := range c.host(node).disk.rules() {
				affected += rule.Fired
			}
			fault.Proof = append(fault.Proof, fmt.Sprintf("%s: its disk's faults have affected %d operations", node, affected))
		}
	case fault.Phase == histories.TookEffect || fault.Phase == histories.Healed:
		fault.Proof = []string{"the simulation does what the schedule demands"}
	}
	c.statuses.Record(e)
}

// scheduleNemesis lets the nemesis run when it has something to do, until the clients end.
func (c *cluster) scheduleNemesis() {
	c.turn++
	turn := c.turn
	if at, more := c.nemesis.Next(); more && at < c.clientsEnd {
		c.at(at, func() {
			if c.turn == turn && c.now < c.clientsEnd {
				c.nemesis.Run(c.now)
				c.scheduleNemesis()
			}
		})
	}
}

// restoreMembers lets the nodes be voters again, after all faults were healed.
func (c *cluster) restoreMembers(ended func() bool) {
	for c.broken == "" && !ended() {
		at, more := c.nemesis.Next()
		if !more {
			c.demandMembers()
			return
		}
		c.runUntil(at, ended)
		c.nemesis.Run(c.now)
	}
}

// demandMembers records a violation if a node is no voter again. In a real run the adapter may be the cause, but here
// only the nodes can be, unless the schedule allows too few voters.
func (c *cluster) demandMembers() {
	if slices.ContainsFunc(c.options.Schedule.Steps, func(s schedule.Step) bool { return s.Params["voters"] != "" }) ||
		len(c.hosts) <= leastVoters {
		return
	}
	for _, h := range c.hosts {
		if c.isMember(h.name) == "" {
			c.recordProbe(membersRestored, h.name, c.clientsEnd, errors.New("no leader has made the change"))
		}
	}
}

// ends returns the ends of links: the hosts and the clients.
func (c *cluster) ends() []string { return append(slices.Clone(c.options.Nodes), clusters.Client) }

// cut cuts exactly these links.
func (c *cluster) cut(pairs []faultspec.Pair) {
	for _, from := range c.ends() {
		for _, to := range c.ends() {
			c.cutLink(from, to, slices.Contains(pairs, faultspec.Pair{From: from, To: to}))
		}
	}
}

// shape changes the messages of exactly these links.
func (c *cluster) shape(links []faultspec.ShapedPair) {
	for _, w := range c.links {
		w.shape = faultspec.Shape{}
	}
	for _, link := range links {
		c.wire(link.From, link.To).shape = link.Shape
		c.duplicates = c.duplicates || link.Shape.Duplicate > 0
	}
}

// leader returns the node that leads the highest term of the main group; "" if there is none.
func (c *cluster) leader() string { return c.leaderOf("") }

func (c *cluster) leaderOf(group string) string {
	if c.polled != nil {
		leader, _ := c.polled.Leader(group)
		return leader
	}
	leader, term := "", uint64(0)
	for _, h := range c.hosts {
		if h.status.Up && h.status.Role == "leader" && h.status.Term > term {
			leader, term = h.name, h.status.Term
		}
	}
	return leader
}

// transfer asks the leader of each group to transfer leadership.
func (c *cluster) transfer(to string) {
	for group := range max(c.options.Groups.Count, 1) {
		if leader := c.leaderOf(strconv.Itoa(group)); leader != "" {
			c.host(leader).ask(replica.Request{Kind: replica.Transfer, To: to, Group: group})
		}
	}
}

// awaitedEvents says which events the nemesis needs, because a step begins or ends at one.
type awaitedEvents struct {
	traced  [trace.PreVoteSend + 1]bool // that a step waits for
	states  bool                        // a step waits for a state of the leadership
	updates bool                        // a step waits for an acknowledgement
	leaders *schedule.Leadership
}

func newAwaitedEvents(options *Options) awaitedEvents {
	o := awaitedEvents{leaders: &schedule.Leadership{Main: options.Groups.Main}}
	for _, step := range options.Schedule.Steps {
		for _, trigger := range [...]*schedule.Trigger{step.When, step.Until} {
			if trigger == nil {
				continue
			}
			o.states = o.states || slices.Contains(schedule.States, trigger.State)
			o.updates = o.updates || trigger.State == schedule.Acknowledged
			for kind := trace.Boot; kind <= trace.PreVoteSend; kind++ {
				if strings.EqualFold(trigger.Trace, kind.String()) {
					o.traced[kind] = true
				}
			}
		}
	}
	return o
}

// occurrences describes the protocol events of one kind so far.
type occurrences struct {
	count uint64
	host  string // of the latest one
}

// observe notes a protocol event of a host's node.
func (c *cluster) observe(host string, e *trace.Event) {
	c.happened[e.Kind].count++
	c.happened[e.Kind].host = host
	if e.Kind == trace.Boot || e.Kind == trace.ConfApply || e.Kind == trace.SnapInstall {
		c.host(host).conf = e.Conf
	}
	if slices.Contains(turningPoints, e.Kind) {
		c.host(host).releaseLate()
	}
	if c.awaited.traced[e.Kind] {
		c.trigger(schedule.Event{Node: host, Trace: e.Kind.String(), Group: e.Group})
	}
	if c.awaited.states && (e.Kind == trace.Leader || e.Kind == trace.StepDown) {
		c.trigger(c.awaited.leaders.Report(e.Group, host, e.Kind == trace.Leader, e.T)...)
	}
}

// trigger passes events to the nemesis, when the node has finished what it does.
func (c *cluster) trigger(events ...schedule.Event) {
	for _, e := range events {
		c.after(0, func() {
			if c.now >= 0 && c.now < c.clientsEnd {
				c.nemesis.Observe(c.now, e)
				c.scheduleNemesis()
			}
		})
	}
}
