package application

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/workloads/jsondiff"
)

// Cluster is a healed cluster whose clients have stopped.
type Cluster interface {
	// Present returns the nodes that may be asked, beginning with the leader if that is known.
	Present() []string
	// Send is that of a [declared.Client] of a node, with a timeout.
	Send(ctx context.Context, node, name, key string, value int64) (declared.Answer, error)
	// HasLoadedSnapshot reports whether a node was seen to replace its state by a snapshot since a time.
	HasLoadedSnapshot(node string, since time.Duration) bool
	// Now returns the time of the history.
	Now() time.Duration
	// Sleep reports false if the run has ended meanwhile.
	Sleep(ctx context.Context, d time.Duration) bool
	// Record adds an event of the observer to the history.
	Record(histories.Event)
	// SetAside records an observation with its excuse.
	SetAside(excuse grounds.Excuse, subject, detail string)
}

// Comparison demands that the steps of a failover change no answer. It is for one goroutine.
//
// A correct application changes answers by itself too, for example when a session expires. So a difference is only a
// suspicion at first. It is confirmed if the same field changes again when the steps are repeated, and if it does not
// change while the cluster is left alone for as long.
type Comparison struct {
	cluster  Cluster
	nodes    []string
	requests []declared.Request
	patience time.Duration // for a node to answer, and to catch up
	random   *rand.Rand

	keys    []key
	written int64 // the last unique value

	recorded []answer        // with which each step is compared
	readAt   time.Duration   // when their reads began
	readers  []string        // the nodes that answer reads although they do not lead
	leftOut  map[string]bool // by the result of [difference.field]
	found    []difference    // in the present round
	steps    int             // that have changed no answer
	values   int             // the largest number that one of them has compared

	// fields has the fields that may describe a node.
	fields map[nodeField]*fieldHistory
	// deferred has the differences in such fields. The end of the round decides whether they count.
	deferred []difference
}

type key struct {
	name    string
	changed time.Duration // when its first change was sent, at the earliest
}

// Step is something that must change no answer.
type Step struct {
	evidence.ApplicationFinding
	// Describe returns what has happened, as in "after n2 had become the leader". It is called after the reads.
	Describe func() string
	// IsElection is true if nothing but the leader has changed since the answers were recorded.
	IsElection bool
}

// What to look at if an answer has changed.
const (
	LookAtApply = "the function that applies an entry (Apply), which must depend on no clock, random number, order " +
		"of a map or state outside of the log"
	LookAtRestore = "the functions that write and load a snapshot (Snapshot, Persist and Restore), which must cover " +
		"all of the state"
)

// difference is a way in which an answer differs from the recorded one.
type difference struct {
	jsondiff.Difference
	recorded *answer
	node     string
	leader   string
	at       time.Duration
	after    string
	finding  evidence.ApplicationFinding
}

const wholeAnswer = "the answer"

// field is the same for the answers of one read to all keys.
func (d difference) field() string {
	field := d.Field(wholeAnswer) + " of the read " + d.recorded.request.Name
	if d.Kind == jsondiff.Value && d.Path.String() != "" {
		return "the field " + field
	}
	return field
}

func (d difference) String() string {
	before, after := d.Shown()
	return fmt.Sprintf("%s, %s differs: %s was %s on %s, and is %s on %s", d.after, d.recorded.read,
		d.Place(wholeAnswer), before, d.recorded.node, after, d.node)
}

// firstValue is between the values of the workload and those of the probes.
const firstValue = 1_000_000_000

// NewComparison returns the comparison at the end of a run of the workload.
func (w *Workload) NewComparison(cluster Cluster, patience time.Duration, random *rand.Rand) *Comparison {
	c := &Comparison{
		cluster: cluster, nodes: cluster.Present(), requests: w.requests, patience: patience, random: random,
		written: firstValue, leftOut: make(map[string]bool), fields: make(map[nodeField]*fieldHistory),
	}
	for number := range w.keys {
		c.keys = append(c.keys, key{name: keyName(number)})
	}
	return c
}

const (
	maxRounds = 4
	// maxControl bounds the time for which a field must stay as it is without faults.
	maxControl = 5 * time.Minute
	// maxCacheTime is how long a read with "fresh: false" may repeat an old answer.
	maxCacheTime = 35 * time.Second
)

// Repeat calls a round until it has changed no answer, or until a difference is confirmed. A round calls Change, Record
// and Compare, and returns false as soon as one of them does. Repeat reports whether all is well.
func (c *Comparison) Repeat(ctx context.Context, round func(context.Context) bool) bool {
	var suspects []difference
	isComplete := false
	for range maxRounds {
		c.found = nil
		isComplete = round(ctx)
		c.decideDeferred(ctx, isComplete)
		if len(c.found) == 0 {
			break
		}
		if c.confirm(ctx, repeatedIn(c.found, suspects), evidence.AnswerChanged) {
			return false
		}
		suspects = append(suspects, c.found...)
	}
	return !c.confirm(ctx, suspects, evidence.AnswerChangedOnce) && isComplete
}

// Once is like Repeat for a round that cannot be repeated, such as an upgrade.
func (c *Comparison) Once(ctx context.Context, round func(context.Context) bool) bool {
	c.found = nil
	isComplete := round(ctx)
	c.decideDeferred(ctx, isComplete)
	return !c.confirm(ctx, c.found, evidence.AnswerChanged) && (isComplete || len(c.found) > 0)
}

// repeatedIn returns the differences that repeat an earlier one: in the same answer, or for a key that is newer than
// it. The data of two old keys may have expired one after the other.
func repeatedIn(found, earlier []difference) []difference {
	type fieldOfKey struct{ field, key string }
	seen := make(map[fieldOfKey]bool)
	first := make(map[string]time.Duration)
	for _, d := range slices.Backward(earlier) {
		seen[fieldOfKey{d.field(), d.recorded.key.name}] = true
		first[d.field()] = d.at
	}
	return lists.Filter(found, func(d difference) bool {
		at, isSuspected := first[d.field()]
		return isSuspected && (d.recorded.key.changed >= at || seen[fieldOfKey{d.field(), d.recorded.key.name}])
	})
}

// confirm records the first difference whose field does not change without faults. It reports whether there is one, or
// whether that could not be decided.
func (c *Comparison) confirm(ctx context.Context, suspects []difference, result string) bool {
	age := func(d difference) time.Duration { return d.at - d.recorded.key.changed }
	for {
		suspects = lists.Filter(suspects, c.counts)
		if len(suspects) == 0 {
			return false
		}
		d := slices.MinFunc(suspects, func(a, b difference) int { return cmp.Compare(age(a), age(b)) })
		if !c.watch(ctx, d, min(age(d), maxControl)) {
			result = evidence.AnswerChangedOnce
		}
		if c.counts(d) {
			c.cluster.Record(histories.Event{
				F: evidence.AnswersEvent, Key: result, Since: d.at, Value: d.finding.Value(),
				Error: d.String() + otherFields(d, lists.Filter(suspects, c.counts)),
			})
			return true
		}
	}
}

// otherFields names what else differs in the answer of a difference, so that a user can ignore all of it at once.
func otherFields(first difference, all []difference) string {
	const most = 5
	var places []string
	isNamed := map[string]bool{first.field(): true}
	for _, d := range all {
		if d.recorded == first.recorded && !isNamed[d.field()] && len(places) < most {
			isNamed[d.field()] = true
			places = append(places, d.Place(wholeAnswer))
		}
	}
	if len(places) == 0 {
		return ""
	}
	return "; other differences: " + strings.Join(places, ", ")
}

// watch sends new changes, and leaves out the fields that then change by themselves. It returns early if that of a
// suspect does, and reports whether the cluster has served.
func (c *Comparison) watch(ctx context.Context, suspect difference, wait time.Duration) bool {
	if !c.Change(ctx) || !c.Record(ctx) {
		return false
	}
	if freshness := suspect.recorded.request.Freshness; freshness != declared.Fresh {
		// A cache then repeats the answers from before these changes, until its entries expire.
		c.ChangeAgain(ctx)
		if !c.Record(ctx) {
			return false
		}
		if freshness == declared.MayBeStale {
			wait = max(wait, maxCacheTime)
		}
	}
	for end := c.cluster.Now() + wait; c.cluster.Now() < end && c.counts(suspect); {
		changed, served := c.readAgain(ctx, max(quietTime, wait/8))
		if !served {
			return false
		}
		for _, d := range changed {
			c.leaveOutChanging(d)
		}
	}
	return true
}

// counts reports whether a difference is in a field that is compared.
func (c *Comparison) counts(d difference) bool {
	r := d.recorded.request
	isIgnored := slices.ContainsFunc(r.Ignore, d.Path.IsWithin) || r.Unordered && d.Kind == jsondiff.Order
	return !isIgnored && !c.leftOut[d.field()]
}

// leaveOutChanging leaves out a field that has changed while the cluster was left alone. A bug may change the same
// field in a step, so the verdict line names it.
func (c *Comparison) leaveOutChanging(d difference) {
	c.leaveOut(d, grounds.ByControl("changing-field"), "it changes")
}

func (c *Comparison) leaveOut(d difference, excuse grounds.Excuse, why string) {
	if c.counts(d) {
		c.leftOut[d.field()] = true
		c.cluster.SetAside(excuse, d.field()+" is not compared, because "+why, "")
	}
}

// Note records a result without a difference.
func (c *Comparison) Note(result, format string, args ...any) {
	c.cluster.Record(histories.Event{
		F: evidence.AnswersEvent, Key: result, Since: c.cluster.Now(), Error: fmt.Sprintf(format, args...),
	})
}

// Conclude records that no step has changed an answer, unless nothing was left to compare.
func (c *Comparison) Conclude() {
	if c.values == 0 {
		c.Note(evidence.AnswersIncomplete, "the reads have returned no value that stays the same without faults")
		return
	}
	c.Note(evidence.AnswersComplete, "up to %s in %s stayed the same in %s", words.Plural(c.values, "value"),
		words.Plural(len(c.recorded), "answer"), words.Plural(c.steps, "step"))
}
