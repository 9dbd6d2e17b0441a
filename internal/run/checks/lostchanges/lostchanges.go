// Package lostchanges demands that an application keeps the changes that it has acknowledged.
//
// It catches a change that all nodes have lost, which no comparison of their answers can see. Before the faults it
// finds the pairs of a change and a read, and after them it reads every value back.
//
// A correct application may let values expire, evict them or show only some, and most bugs look like one of these
// habits. So a missing value that the system file has not promised is first recorded as a guess, with a question for a
// control. If a new cluster without faults loses values as fast, the guess is set aside. If it keeps them, the checker
// of registers gets the value. In every other case the run is unknown.
//
// # What is set aside
//
// A bug can hide behind each of the following excuses, so each has a limit:
//
//   - values-vanish, new-values-hidden, full-application and unusual-answer (control): the application drops, hides or
//     rejects values, or answers unusually without an effect. The control must do so about as soon. The verdict line
//     names the excuse, no rule of Raft counts as held, and the keys retention and shown-by replace the control.
//   - cached-answer (control): a value is on only some nodes, in an application whose cache repeats answers. The key
//     shown-by turns this off.
//   - declined-with-success (control): a change is lost after the success with which followers decline it without
//     faults too. No rule counts as held.
//   - outside-retention (statement): a lost value is too old for the stated retention. Younger values are judged, and
//     all nodes must drop the same ones.
//   - node-may-lag (statement): one node shows no new value, and the read is not declared as fresh.
//   - unstated-rejection (statement): a change takes effect after a rejection for which it has no answer rule. The
//     verdict line names the rule to add.
//   - late-value (fact): a value appears late. It must appear on every node, and a read that is declared as fresh makes
//     the delay a violation.
//   - only-accepted (fact), error-in-answer (fact) and error-word (fact): a change is lost after the status 202, or
//     after an answer with a field or a word for an error. No acknowledgement without faults may have looked the same.
//   - delayed-effect (fact): a change takes effect only some time after an unusual answer. The value must appear, and
//     no rule counts as held.
//
// A change that forms no pair is not checked, and a note names it. A run without any pair is unknown.
package lostchanges

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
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
	ledger    *pairs.Ledger
	discovery discovery
	// open holds the pairs that can still be judged.
	open []*pair
	// isFull is set once the application accepts no further value.
	isFull atomic.Bool
	// alone is the register that a leader has acknowledged although it reached no follower, or 0.
	alone pairs.Number
}

// pair is a pair with the values that its discovery has written. Nothing reads them during the test, so they are the
// first that an application would expire or evict.
type pair struct {
	*pairs.Pair
	oldest []pairs.Number
	// judgedUntil is the time before which values were seen to vanish. A later audit would only find more of those.
	judgedUntil time.Duration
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
	c.ledger = &pairs.Ledger{Now: c.Clock.Now}
	for _, p := range c.open {
		p.Ledger = c.ledger
		workload.Pairs = append(workload.Pairs, p.Pair)
	}
	if len(c.open) == 0 {
		return
	}
	c.Say("%s", c.describePairs())
	// Other checks would send just any change, which may remove values.
	c.Marks = c.Marks.Through(func(ctx context.Context, client systems.KV, op workloads.Op) (bool, error) {
		if c.isFull.Load() {
			return false, nil
		}
		return true, workload.Probe(ctx, client.(declared.Client), op)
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
	for _, p := range c.discovery.alwaysShown {
		if !slices.ContainsFunc(c.open, func(other *pair) bool { return other.Change.Name == p.Change.Name }) {
			remedy := "`ignore` the field of the read that repeats the ID, or give the change `shown-by: none`"
			subject := fmt.Sprintf("the read %s shows values of the change %s that were never written", p.Read.Name,
				p.Change.Name)
			c.SetAside(grounds.ByGuess("repeated-id", remedy), subject, "")
		}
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
	callers := c.Loop.NewCallers()
	defer callers.Close(c.Nodes...)
	// Each stage is finished for all pairs first, so that they share its waiting time and its change of the leader.
	began := c.Clock.Now()
	audits := lists.Map(c.open, func(p *pair) *audit {
		return &audit{Check: c, client: client, callers: callers, pair: p, began: began}
	})
	for _, a := range audits {
		a.readBack(ctx)
	}
	for _, a := range audits {
		a.awaitMissing(ctx)
	}
	c.askNextLeader(ctx, audits)
	found := 0
	for _, a := range audits {
		if ctx.Err() != nil {
			return
		}
		a.judge(ctx)
		found += a.found
	}
	c.judgeUnwritable(ctx, audits)
	if len(c.Known) == 0 && slices.ContainsFunc(audits, func(a *audit) bool { return a.hasViolation }) {
		c.open = nil
	}
	c.provokeCleanups(ctx, audits)
	if ctx.Err() == nil {
		c.record(pairs.Complete, "the healed cluster showed %d of %s", found,
			words.Plural(c.Registers.acknowledged(), "acknowledged change"))
	}
}

func (c *Check) isHealthy(ctx context.Context) bool {
	return c.Recovery.Healed && c.Recovery.ReadsAnswered && c.MayProbe(ctx) && !c.Demands.AnyUnmet()
}

func (c *Check) record(key, format string, args ...any) {
	c.Record(histories.Event{
		F: declared.Pairs, Key: key, Since: c.History.Elapsed(), Error: probe.ShortText(fmt.Errorf(format, args...)),
	})
}
