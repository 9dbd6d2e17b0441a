package harness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// prober makes the demands on a healed cluster that the final reads do not make, and records the results for
// [checkers.Probes]. It writes, so it runs after the final reads and the states.
type prober struct {
	*deployment
	injector *nemesis.Nemesis
	observer *observer
	limit    time.Duration // for each demand
}

const (
	probePause    = 50 * time.Millisecond  // between two tries
	nextNodePause = 200 * time.Millisecond // before the next node is asked too
	transferLimit = 5 * time.Second
)

// probe makes all demands that apply, until one is not met. healed: no fault is left. read: every node has answered its
// final reads; the verdict is known otherwise, unless that is because a learner has not caught up.
func (p prober) probe(ctx context.Context, healed, read bool) {
	plan, nodes, learners := &p.run.plan, p.cluster.Nodes(), p.requested.learners()
	if len(p.schedule.Steps) == 0 && !plan.ProbeEachNode || !read && len(learners) == 0 {
		return
	}
	serveWithin := plan.quorumServes().Bound
	p.limit = plan.probeLimit()
	met := p.demandWrite(ctx, histories.WriteHealed, "", nodes)
	for _, learner := range learners {
		met = met && p.demandCatchUp(ctx, learner)
	}
	if !met || !healed || !p.probeMembers(ctx) || !plan.ProbeEachNode || len(nodes) < 2 {
		return
	}
	stops := len(nodes) > 2 && serveWithin > 0
	if !stops {
		p.run.note("no node was stopped for --probe-each-node: that takes three nodes, and a limit in --serve-within")
	}
	// A new leader would repair a follower to which the present one no longer replicates, so the followers come first.
	for _, node := range slices.Backward(p.leaderFirst(nodes)) {
		if stops && !p.demandWriteWithout(ctx, node) {
			return
		}
	}
	for _, node := range nodes {
		if p.transfer(ctx, node) && !p.demandWrite(ctx, histories.WriteLeading, node, nodes) {
			return
		}
	}
}

// leaderFirst returns the nodes, beginning with the leader if that is known and among them.
func (p prober) leaderFirst(nodes []string) []string {
	if leader, _, _ := p.observer.Leader(); slices.Contains(nodes, leader) {
		return append([]string{leader}, schedule.Without(nodes, []string{leader})...)
	}
	return nodes
}

// probeLimit returns the time that a healed cluster has for each demand.
func (p *Plan) probeLimit() time.Duration { return max(p.RecoveryLimit, p.quorumServes().Bound) }

// transfer makes a node the leader, if the system can. A system may refuse that, so a failure is no violation.
func (p prober) transfer(ctx context.Context, node string) bool {
	if p.can.Membership == nil {
		return false
	}
	limited, cancel := context.WithTimeout(ctx, transferLimit)
	defer cancel()
	err := p.members().Transfer(limited, node)
	if err != nil && ctx.Err() == nil {
		p.run.note("--probe-each-node could not make %s the leader: %s", node, shortText(err))
	}
	return err == nil
}

// demandWriteWithout pauses the node. A kill would lose the data of a system without a disk.
func (p prober) demandWriteWithout(ctx context.Context, node string) (met bool) {
	err := p.injector.WhilePaused(ctx, node, func() {
		met = p.demandWrite(ctx, histories.WriteStopped, node, schedule.Without(p.cluster.Nodes(), []string{node}))
	})
	if err != nil && ctx.Err() == nil {
		p.run.note("--probe-each-node ended at %s: %s", node, shortText(err))
	}
	return met && err == nil
}

// demandWrite reports whether one of the nodes accepts a write.
func (p prober) demandWrite(ctx context.Context, key, subject string, nodes []string) bool {
	since := p.run.recorder.Elapsed()
	err := p.write(ctx, p.leaderFirst(nodes), p.limit, anyWrite)
	if errors.Is(err, errUndecided) && ctx.Err() == nil {
		p.run.note("it is unknown whether the healed cluster accepts writes: %s", shortText(err))
	}
	return p.recordProbe(key, subject, since, err)
}

// errUndecided means that a demand could not be made, for a reason that is no evidence against the system.
var errUndecided = errors.New("the probe is incomplete")

// recordProbe records the result of a demand, unless it has none, and reports whether the demand was met.
func (d *deployment) recordProbe(key, node string, since time.Duration, err error) bool {
	return d.recordGroupProbe(key, node, "", since, err)
}

func (d *deployment) recordGroupProbe(key, node, group string, since time.Duration, err error) bool {
	e := histories.Event{
		Process: histories.Observer, Type: histories.Info, F: histories.Probed, Key: key, Node: node, Since: since,
		Group: group,
	}
	if err != nil {
		e.Error = shortText(err)
	}
	if !errors.Is(err, errUndecided) {
		d.run.recorder.Record(e)
	}
	return err == nil
}

// attempt tries to write once.
type attempt func(context.Context, systems.KV) error

func anyWrite(ctx context.Context, client systems.KV) error {
	if probe := systems.ClientCapabilitiesOf(client).Probe; probe != nil {
		return probe(ctx)
	}
	_, err := client.Put(ctx, readyKey, 1)
	return err
}

// write asks the nodes until one accepts a write, and otherwise returns the last answer of each. They begin one after
// the other, so that usually one client is enough.
func (d *deployment) write(ctx context.Context, nodes []string, limit time.Duration, write attempt) error {
	end := time.Now().Add(limit)
	ctx, cancel := context.WithTimeout(ctx, limit+2*maxAnswerLimit+closeLimit)
	defer cancel()
	results := make(chan error, len(nodes))
	for i, node := range nodes {
		go func() {
			err := errUndecided
			if control.Sleep(ctx, time.Duration(i)*nextNodePause) {
				err = d.writeTo(ctx, node, end, write)
			}
			results <- err
		}()
	}
	var undecided bool
	var refusals []string
	for range nodes {
		switch ended, err := await(ctx, results); { // a client may ignore its context
		case ended && err == nil:
			return nil // the others close their clients when ctx ends
		case !ended || errors.Is(err, errUndecided):
			undecided = true
		default:
			refusals = append(refusals, fmt.Sprintf("%.200s", shortText(err)))
		}
	}
	if undecided {
		return fmt.Errorf("%w: a client did not start or did not return", errUndecided)
	}
	slices.Sort(refusals)
	return errors.New(strings.Join(refusals, "; "))
}

// writeTo repeats a write until the node accepts it. The last try begins after end, because an earlier one may wait for
// a leader that is gone.
func (d *deployment) writeTo(ctx context.Context, node string, end time.Time, write attempt) error {
	client, err := d.system.Open(d.cluster, node)
	if err != nil {
		return errUndecided
	}
	defer func() { _ = client.Close() }() // nothing is lost with a connection
	if can := systems.ClientCapabilitiesOf(client); can.Stay != nil {
		can.Stay()
	}
	for limit := firstAnswerLimit; ; {
		last := time.Now().After(end)
		try, cancel := context.WithTimeout(ctx, limit)
		if err = write(try, client); err != nil && try.Err() != nil {
			err, limit = fmt.Errorf("no answer within %s", limit), min(2*limit, maxAnswerLimit)
		}
		cancel()
		switch {
		case err == nil:
			return nil
		case !control.Sleep(ctx, probePause):
			return errUndecided
		case last:
			return fmt.Errorf("%s: %w", node, err)
		}
	}
}
