package lostchanges

import (
	"context"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// judgeEffects records the changes that were applied more often than their answers allow.
func (a *audit) judgeEffects(ctx context.Context) {
	// seen lets each kind of answer be recorded once. The kind NotSent stands for a change that was applied too often.
	seen := make(map[pairs.Outcome]bool)
	for _, r := range a.records() {
		times := max(r.Multiple, r.Listed)
		if times <= r.UpTo(pairs.Unusual) {
			continue
		}
		refusal := pairs.Rejected
		for refusal < pairs.NotSent && times > r.UpTo(refusal) {
			refusal++
		}
		if !seen[refusal] {
			seen[refusal] = true
			a.judgeEffect(ctx, r, refusal)
		}
	}
}

// judgeEffect judges a change whose effects can be explained only if a refusal was wrong, or not at all.
func (a *audit) judgeEffect(ctx context.Context, r pairs.Record, refusal pairs.Outcome) {
	name := a.pair.Change.Name
	sent, _ := r.First(refusal)
	subject := "the change " + name + " takes effect although it is rejected"
	remedy := fmt.Sprintf("give the change `shown-by: %s`, and a rule for that answer in its own `answers`, with "+
		"`means: unknown` if it promises nothing", a.pair.Read.Name)
	switch {
	case refusal == pairs.Rejected:
		// A deposed leader that claims to have done nothing looks the same, so the verdict line names it.
		a.SetAside(grounds.ByStatement("unstated-rejection").Unless(remedy), subject, sent.Answer)
	case refusal == pairs.RejectedAsUsual:
		a.SetAside(grounds.ByGuess("ambiguous-rejection", remedy), subject, sent.Answer)
	case refusal == pairs.RejectedAsStated && a.Registers.of(r.Number).isDenied && a.recordSight(ctx, r.Number):
		a.suspect(pairs.Suspicion{Register: r.Number}, histories.Forever)
	case r.Multiple <= max(1, r.UpTo(pairs.Unusual)) && r.Listed > 1 && !a.pair.IsNamed():
		// The read may also list an event twice on purpose.
		remedy := fmt.Sprintf("give the change `shown-by: %s` if that is a violation, and otherwise `ignore` one of the "+
			"fields of the read", a.pair.Read.Name)
		a.SetAside(grounds.ByGuess("listed-twice", remedy), a.subject("appear twice in"), r.Number.Key())
	default:
		a.hasViolation = true
		a.record(pairs.Repeated, "the read %s shows the value %d of the change %s with the key %s %s, but only %s may have "+
			"had an effect", a.pair.Read.Name, r.Number.Value(), name, r.Key,
			words.Plural(max(r.Multiple, r.Listed), "time"), words.Plural(r.UpTo(pairs.RejectedAsUsual), "request"))
	}
}

// recordSight makes sure that the history has a read with a value, and reports whether it has.
func (a *audit) recordSight(ctx context.Context, n pairs.Number) bool {
	readers, _ := a.readers(ctx)
	a.recordReads(ctx, readers, n)
	return a.Registers.of(n).lastShown > 0
}

// firstSend returns the oldest attempt with an outcome, and reports whether there is one.
func firstSend(all []pairs.Record, outcome pairs.Outcome) (pairs.Send, bool) {
	for _, r := range all {
		if sent, has := r.First(outcome); has {
			return sent, true
		}
	}
	return pairs.Send{}, false
}

// judgeUnacknowledged records the answers that had a status of success, but have not counted as acknowledgements.
func (a *audit) judgeUnacknowledged() {
	open := lists.Filter(a.records(), func(r pairs.Record) bool { return !r.IsAcknowledged() })
	unseen := lists.Filter(open, func(r pairs.Record) bool { return r.Multiple == 0 })
	first := func(outcome pairs.Outcome) (pairs.Send, bool) { return firstSend(unseen, outcome) }
	change := "the change " + a.pair.Change.Name
	// A lost change is no violation if its client was told that the work was not done, or had failed.
	if sent, has := first(pairs.Accepted); has {
		a.SetAside(grounds.ByFact("only-accepted"), change+" may have no effect after the status 202", sent.Answer)
	}
	if sent, has := first(pairs.ReportsError); has {
		a.SetAside(grounds.ByFact("error-in-answer"), change+" reports errors with a status of success", sent.Answer)
	}
	remedy := fmt.Sprintf("give the change `shown-by: %s`, and rules in its own `answers` that say which answers mean "+
		"`ok`", a.pair.Read.Name)
	// A client that looks only at the status takes the following answers for successes, so the verdict line names them.
	if sent, has := first(pairs.MentionsError); has {
		excuse := grounds.ByFact("error-word").Unless(remedy)
		a.SetAside(excuse, change+" mentions errors with a status of success", sent.Answer)
	}
	if sent, has := first(pairs.LikeFollower); has {
		excuse := grounds.ByControl("declined-with-success").Unless(remedy)
		a.SetAside(excuse, change+" may have no effect after a success", sent.Answer)
	}
	if sent, has := first(pairs.Unusual); has {
		q := question{Kind: answersUnusually, Before: a.ledger.Between(0, sent.Ended).Most()}
		a.ask(grounds.ByGuess("unusual-answer", remedy), change+" has no effect after an unusual success", sent.Answer, q)
	} else if sent, has := firstSend(open, pairs.Unusual); has {
		// Nothing was lost, but a leader that answers without a quorum looks the same if it is elected again.
		excuse := grounds.ByFact("delayed-effect").Unless(remedy)
		a.SetAside(excuse, change+" takes effect only some time after an unusual success", sent.Answer)
	}
}

// judgeUnwritable records the pairs that accept no further value. It comes last, because it lets the checks send any
// change, which may remove values.
func (c *Check) judgeUnwritable(ctx context.Context, audits []*audit) {
	if !slices.ContainsFunc(audits, func(a *audit) bool { return a.writeErr != nil }) || ctx.Err() != nil {
		return
	}
	c.isFull.Store(true)
	c.open = nil
	// Another change tells a full application from one that does not serve.
	serves := c.Requests.DemandWrite(ctx, c.Nodes, 0) == nil
	for _, a := range audits {
		name := a.pair.Change.Name
		switch {
		case a.writeErr == nil:
		case !serves:
			c.record(pairs.Incomplete, "the change %s could not be judged: %v", name, a.writeErr)
		default:
			c.record(pairs.Full, "the application accepts no further value of the change %s", name)
			remedy := "give the change `shown-by: none` if it may stop succeeding after a fault"
			q := question{Kind: becomesFull, Before: c.ledger.Between(0, c.Clock.Now()).Most()}
			a.ask(grounds.ByGuess("full-application", remedy), "the change "+name+" stops succeeding", a.writeErr.Error(), q)
		}
	}
}
