// Package lostchanges demands that an application keeps the changes that it has acknowledged.
//
// It catches a change that all nodes have lost, which no comparison of their answers can see. Before the faults it
// finds the pairs of a change and a read, and after them it reads every value back. A correct application may let
// values expire, evict them, show only some, or serve old ones. So a missing value is passed to the checker of
// registers only if it stays missing on a node that has caught up, and if a control without faults loses none.
package lostchanges

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/requests"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/pairs"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// Check finds the pairs of one run, and reads their values back.
type Check struct {
	*probe.Env
	Members *members.Check
	// Registers must observe every operation of the workload.
	Registers Registers

	// workload is nil in a run without pairs.
	workload  *pairs.Workload
	discovery discovery
	// open holds the pairs that have behaved like registers so far.
	open []*pair
	// isFull is set once the application accepts no further value.
	isFull atomic.Bool
	// wasAcknowledgedAlone is true once a leader has acknowledged a change that reached no follower.
	wasAcknowledgedAlone bool
}

// pair is a pair with the values that its discovery has written. Nothing reads them during the test, so they are the
// first that an application would expire or evict.
type pair struct {
	*pairs.Pair
	oldest []pairs.Number
}

// Prepare finds the pairs if the run has their workload. It is called before the history begins.
func (c *Check) Prepare(ctx context.Context) {
	workload, isOfPairs := c.Workload.(*pairs.Workload)
	if !isOfPairs {
		return
	}
	c.workload = workload
	c.Registers.begin()
	c.discovery = discovery{client: c.newClient(), requests: workload.Requests, began: c.Clock.Now()}
	defer c.discovery.Close()
	c.open = c.discovery.run(ctx)
	workload.Pairs = lists.Map(c.open, func(p *pair) *pairs.Pair { return p.Pair })
	if len(c.open) == 0 {
		return
	}
	c.Say("%s", c.describePairs())
	// Other checks would send just any change, which may remove values.
	c.Marks = c.Marks.Through(func(ctx context.Context, client systems.KV, op workloads.Op) (bool, error) {
		if c.isFull.Load() {
			return false, nil
		}
		return true, workload.Probe(ctx, client.(requests.Client), op)
	})
}

func (c *Check) describePairs() string {
	if len(c.open) == 0 {
		return strings.Join(append([]string{noPair}, c.discovery.remarks...), "; ")
	}
	return words.Plural(len(c.open), "pair") + ": " + lists.Join(c.open, "; ", (*pair).String)
}

const noPair = "lost changes would not be noticed: " + pairs.WhatToAdd

// RecordPairs adds what Prepare has found to the history.
func (c *Check) RecordPairs() {
	switch {
	case c.workload == nil:
		return
	case len(c.open) == 0:
		c.record(pairs.NoneFound, "%s", c.describePairs())
		return
	}
	c.record(pairs.Found, "%s", c.describePairs())
	for _, text := range c.discovery.remarks {
		c.record(pairs.Caveat, "a loss would not be noticed, because %s", text)
	}
	for _, r := range c.discovery.unconfirmed {
		c.record(pairs.Incomplete, "the change %s has `shown-by: %s`, but that read did not show its value without faults",
			r.Name, r.ShownBy)
	}
}

// Run reads the values back if the cluster has recovered. It may be called again after further faults.
func (c *Check) Run(ctx context.Context) {
	if len(c.open) == 0 || !c.isHealthy(ctx) {
		return
	}
	client := c.newClient()
	defer client.Close()
	found := 0
	for _, p := range slices.Clone(c.open) {
		a := audit{Check: c, client: client, pair: p}
		err := a.run(ctx)
		found += a.found
		if err != nil {
			c.open = lists.Filter(c.open, func(other *pair) bool { return other != p })
			c.recordObstacle(p, err)
		}
		if errors.Is(err, errSuspected) {
			c.open = nil
			break
		}
	}
	if text := c.workload.FirstUnusual(); text != "" {
		c.record(pairs.Remark, "the change %s", text)
		c.record(pairs.Caveat, "some answers to changes did not count as acknowledgements, because they were unlike those "+
			"without faults; to decide that yourself, give the change `shown-by` and its own `answers`")
	}
	c.record(pairs.Complete, "the healed cluster showed %d of %s", found,
		words.Plural(c.Registers.acknowledged(), "acknowledged change"))
}

func (c *Check) isHealthy(ctx context.Context) bool {
	return c.Recovery.Healed && c.Recovery.ReadsAnswered && c.MayProbe(ctx) && !c.Demands.AnyUnmet()
}

// habit is a reason why a correct application may lack a value.
type habit string

func (h habit) Error() string { return string(h) }

var (
	errSuspected = errors.New("the checker of registers will judge the pair")
	errFull      = errors.New("the application accepts no further value")
)

// recordObstacle says why not all values of a pair were found.
func (c *Check) recordObstacle(p *pair, err error) {
	subject := fmt.Sprintf("the values of the change %s in the read %s", p.Change.Name, p.Read.Name)
	switch {
	case errors.Is(err, errSuspected):
	case errors.Is(err, errFull):
		c.record(pairs.Full, "%s were not judged in a test in which %v", subject, err)
	case errors.As(err, new(habit)) && !p.IsNamed():
		c.record(pairs.Unjudged, "without `shown-by: %s`, missing values of the change %s did not count, because %v",
			p.Read.Name, p.Change.Name, err)
	default:
		c.record(pairs.Incomplete, "%s could not be judged: %v", subject, err)
	}
}

func (c *Check) record(key, format string, args ...any) {
	c.Record(histories.Event{
		F: requests.Pairs, Key: key, Since: c.History.Elapsed(), Error: probe.ShortText(fmt.Errorf(format, args...)),
	})
}

// client sends the requests of the application without recording them.
type client struct {
	*probe.Client
	env *probe.Env
	// server is the node that has served the latest change.
	server string
}

type request func(context.Context, requests.Client) error

func (c *Check) newClient() *client {
	return &client{Client: c.Requests.NewClient(), env: c.Env, server: c.LeaderFirst(c.Nodes)[0]}
}

// ask sends a request to a node once.
func (c *client) ask(ctx context.Context, node string, send request) error {
	c.Timeout = max(c.env.AnswerTimeout, c.env.OpTimeout, min(c.Timeout, c.env.RecoveryLimit/2))
	err := c.Ask(ctx, node, func(ctx context.Context, kv systems.KV) error { return send(ctx, kv.(requests.Client)) })
	if err == nil {
		c.env.Activity.Note()
	}
	return err
}

// offer asks the nodes in turn, beginning with first, until one serves a request or the limit is over. It returns the
// node that has served.
func (c *client) offer(ctx context.Context, first string, limit time.Duration, send request) (node string, err error) {
	c.env.WaitUntil(ctx, limit, func() bool {
		for _, node = range c.env.NodesFrom(slices.Index(c.env.Nodes, first)) {
			err = c.ask(ctx, node, send)
			if err == nil {
				break
			}
		}
		return err == nil
	})
	return node, err
}

// look reads a register at a node once.
func (c *client) look(ctx context.Context, node string, p *pairs.Pair, n pairs.Number) (sight pairs.Sight, err error) {
	err = c.ask(ctx, node, func(ctx context.Context, client requests.Client) (err error) {
		sight, err = p.Look(ctx, client, n)
		return err
	})
	return sight, err
}

var errNotShown = errors.New("the read does not show the value")

// await returns nil if any node shows a value within a limit, and [errNotShown] if a node has answered without it.
func (c *client) await(ctx context.Context, p *pairs.Pair, n pairs.Number, limit time.Duration) error {
	isMissed := false
	_, err := c.offer(ctx, c.server, limit, func(ctx context.Context, client requests.Client) error {
		sight, err := p.Look(ctx, client, n)
		if err != nil || sight == pairs.Shown {
			return err
		}
		isMissed = true
		return errNotShown
	})
	if err != nil && isMissed && ctx.Err() == nil {
		return errNotShown
	}
	return err
}
