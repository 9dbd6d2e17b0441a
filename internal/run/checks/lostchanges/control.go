package lostchanges

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

const (
	// minRounds is the least number of values that a control writes for each pair.
	minRounds = 60
	// extraRounds is the factor by which a control goes on if values vanish in no order, because the speed of that is a
	// matter of chance.
	extraRounds = 4
	// maxSurveyed bounds the values that are read to find out which a control has lost.
	maxSurveyed = 200
	// maxControlTime bounds a control that has to repeat a long test.
	maxControlTime = 5 * time.Minute
)

// control answers the questions of a test, on a new cluster without faults.
type control struct {
	*Check
	client *client
	end    time.Duration
	trials []*trial
	// values holds what was written for each pair, beginning with the oldest.
	values map[*pairs.Pair][]written
	// isSaturated holds the pairs that accept or show no further value.
	isSaturated map[*pairs.Pair]bool
}

type written struct {
	number pairs.Number
	at     time.Duration
}

// trial is a question with what the control has found out so far.
type trial struct {
	question
	pair   *pairs.Pair
	answer aside.Answer
	// obstacle says why the habit cannot be ruled out although it has not occurred.
	obstacle string
	// window is the number of newer values of the pair after which a value may vanish, and rounds is the number of values
	// within which the habit must begin.
	window, rounds int
	// next is the position of the first value that has not been read at its greatest age.
	next int
}

func (t *trial) show(format string, args ...any) {
	t.answer.Result = aside.Shown
	t.answer.Detail = "without faults " + fmt.Sprintf(format, args...)
}

// Answer is called instead of the workload if the run is a control. It records an answer for each question.
func (c *Check) Answer(ctx context.Context) {
	k := &control{
		Check: c, client: c.newClient(), end: c.Clock.Now() + maxControlTime,
		values: make(map[*pairs.Pair][]written), isSaturated: make(map[*pairs.Pair]bool),
	}
	defer k.client.Close()
	k.trials = lists.Filter(lists.Map(c.Questions, k.newTrial), func(t *trial) bool { return t.pair != nil })
	for _, t := range k.trials {
		k.repeatReads(ctx, t)
	}
	k.writeMany(ctx)
	k.maintain(ctx)
	k.letTimePass(ctx)
	k.elect(ctx)
	if ctx.Err() != nil {
		return
	}
	for _, t := range k.trials {
		switch {
		case t.answer.Result != aside.Undecided:
		case k.isOver():
			t.answer.Detail = words.Duration(maxControlTime) + " without faults were too short to tell"
		case t.obstacle != "":
			t.answer.Detail = t.obstacle
		default:
			t.answer.Result = aside.Absent
			t.answer.Detail = "that did not happen without faults"
			if t.AreOldest {
				t.answer.Detail += ", but applications clean up after some elections"
			}
		}
		event := t.answer.Event()
		event.Since = c.History.Elapsed()
		c.Record(event)
	}
}

// newTrial returns a trial without a pair if this run has not found the pair of the question.
func (k *control) newTrial(o aside.Observation) *trial {
	t := &trial{answer: aside.Answer{Observation: o.ID(), Result: aside.Undecided}}
	if json.Unmarshal([]byte(o.Question), &t.question) != nil {
		return t
	}
	// perRound is the most that a round adds to the changes of one name.
	counts := make(pairs.Counts)
	for _, p := range k.open {
		if p.Change.Name == t.Change && p.Read.Name == t.Read {
			t.pair = p.Pair
		}
		for _, step := range append(slices.Clone(p.Earlier), p.Change) {
			counts[step.Name]++
		}
	}
	perRound := max(1, counts.Most())
	t.window = withMoreChanges(t.Newer / perRound)
	t.rounds = withMoreChanges(t.Before / perRound)
	return t
}

func (k *control) isOver() bool { return k.Clock.Now() > k.end }

// undecided returns the trials of some habits that have no result yet.
func (k *control) undecided(kinds ...habit) []*trial {
	return lists.Filter(k.trials, func(t *trial) bool {
		return t.answer.Result == aside.Undecided && slices.Contains(kinds, t.Kind)
	})
}

func (k *control) shows(ctx context.Context, p *pairs.Pair, n pairs.Number, limit time.Duration) bool {
	return k.client.await(ctx, p, n, limit) == nil
}

// misses reports whether a node gives a clear answer without a value.
func (k *control) misses(ctx context.Context, node string, p *pairs.Pair, n pairs.Number) bool {
	sight, err := k.client.look(ctx, node, p, n)
	return err == nil && sight == pairs.Missing
}

// repeatReads reads a register before its write, which may fill a cache, and then often enough to use it up.
func (k *control) repeatReads(ctx context.Context, t *trial) {
	if t.Kind != dropsValues && t.Kind != isCached {
		return
	}
	n := k.workload.Unused(t.pair)
	isMissed := func(node string) bool { return k.misses(ctx, node, t.pair, n) }
	var asked []string
	if t.WasMissed || t.Kind == isCached {
		asked = lists.Filter(k.Nodes, isMissed)
	}
	if k.client.writeAgain(ctx, t.pair, n) != nil {
		t.obstacle = "the change did not succeed without faults"
		return
	}
	if !k.WaitUntil(ctx, lateTime, func() bool { return !slices.ContainsFunc(asked, isMissed) }) {
		t.show("the read repeated an old answer for %s", words.Duration(lateTime))
		return
	}
	for read := range t.Reads + 1 {
		if !k.shows(ctx, t.pair, n, showTime) && k.showsNewValue(ctx, t.pair) {
			t.show("a value vanished after %s", words.Plural(read, "read"))
			return
		}
	}
}

// showsNewValue tells a value that has vanished from a read that shows no new ones, and from an outage.
func (k *control) showsNewValue(ctx context.Context, p *pairs.Pair) bool {
	n, err := k.client.write(ctx, k.workload, p)
	return err == nil && k.shows(ctx, p, n, consistency.Convergence)
}

// writeRound writes one value of each pair, because one pair may evict the values of another.
func (k *control) writeRound(ctx context.Context) {
	for _, p := range k.workload.Pairs {
		if k.isSaturated[p] {
			continue
		}
		began := k.Clock.Now()
		n, err := k.client.write(ctx, k.workload, p)
		if err == nil {
			k.values[p] = append(k.values[p], written{n, began})
			continue
		}
		k.isSaturated[p] = true
		isAnswer := errors.As(err, new(*histories.Refusal)) || errors.As(err, new(answers.Error))
		for _, t := range k.undecided(dropsValues, hidesNewValues, becomesFull, answersUnusually) {
			switch {
			case t.pair != p:
			case !isAnswer && histories.Outcome(err) != histories.Fail:
				t.obstacle = "the cluster stopped serving without faults"
			case t.Kind == becomesFull && len(k.values[p]) <= t.rounds:
				t.show("it stopped after %s", words.Plural(len(k.values[p]), "value"))
			}
		}
	}
}

// writeMany writes as many values as the test has, and reads each when as many newer ones have followed as in the test.
func (k *control) writeMany(ctx context.Context) {
	trials := k.undecided(dropsValues, hidesNewValues, becomesFull, answersUnusually)
	rounds := 0
	for _, t := range trials {
		rounds = max(rounds, minRounds, t.rounds+t.window)
	}
	k.writeRounds(ctx, rounds)
	if slices.ContainsFunc(k.undecided(dropsValues), func(t *trial) bool { return k.dropsInNoOrder(ctx, t) }) {
		k.writeRounds(ctx, extraRounds*rounds)
	}
	for _, t := range k.undecided(dropsValues) {
		if k.dropsInNoOrder(ctx, t) {
			t.obstacle = "values vanish without faults too, in no order, but none did so soon"
		}
	}
	records := k.ledger.Records()
	for _, t := range k.undecided(answersUnusually) {
		own := lists.Filter(records, func(r pairs.Record) bool { return k.workload.Of(r.Number) == t.pair })
		at := slices.IndexFunc(own, func(r pairs.Record) bool {
			_, isUnusual := r.First(pairs.Unusual)
			return isUnusual && !k.shows(ctx, t.pair, r.Number, showTime)
		})
		if at >= 0 && k.ledger.Between(0, own[at].Ended()).Most() <= withMoreChanges(t.Before) {
			t.show("a change got such an answer too")
		}
	}
}

func (k *control) writeRounds(ctx context.Context, rounds int) {
	for range rounds {
		isOpen := func(t *trial) bool { return !k.isSaturated[t.pair] }
		open := k.undecided(dropsValues, hidesNewValues, becomesFull, answersUnusually)
		if !slices.ContainsFunc(open, isOpen) || k.isOver() || ctx.Err() != nil {
			return
		}
		k.writeRound(ctx)
		for _, t := range lists.Filter(k.undecided(dropsValues, hidesNewValues), isOpen) {
			k.lookBehind(ctx, t)
		}
	}
}

// lookBehind reads the value that has just got as many newer ones as the trial allows.
func (k *control) lookBehind(ctx context.Context, t *trial) {
	values := k.values[t.pair]
	at := len(values) - 1 - t.window
	if at < 0 || k.shows(ctx, t.pair, values[at].number, 0) {
		return
	}
	age := k.Clock.Now() - values[at].at
	if k.shows(ctx, t.pair, values[at].number, showTime) {
		return
	}
	switch {
	case !k.showsNewValue(ctx, t.pair):
		k.noteHidden(ctx, t.pair, at)
	case t.Kind != dropsValues:
	case age <= withMoreTime(t.Age) || k.outlasts(ctx, t.pair, age):
		t.show("a value vanished within %s", words.Plural(t.window, "further change"))
	default:
		// The value has expired, and it was older than the one of the test.
		t.obstacle = "values expire without faults too, and the control could not send its changes fast enough"
		t.window = len(values) * extraRounds
	}
}

// noteHidden is called when the values of a pair from a position on are not shown.
func (k *control) noteHidden(ctx context.Context, p *pairs.Pair, position int) {
	values := k.values[p]
	// Any value before the position has been shown, unless it has vanished since.
	for position > 0 && !k.shows(ctx, p, values[position-1].number, 0) {
		position--
	}
	k.values[p] = values[:position]
	k.isSaturated[p] = true
	for _, t := range k.undecided(dropsValues, hidesNewValues) {
		if t.pair == p && t.Kind == hidesNewValues && position <= t.rounds {
			t.show("the read showed only the first %s", words.Plural(position, "further value"))
		}
	}
}

// outlasts reports whether a value reaches an age if few others follow it.
func (k *control) outlasts(ctx context.Context, p *pairs.Pair, age time.Duration) bool {
	n, err := k.client.write(ctx, k.workload, p)
	if err != nil || !k.Sleep(ctx, age) {
		return false
	}
	// Some applications remove old values only when they apply a change.
	return k.showsNewValue(ctx, p) && k.shows(ctx, p, n, 0)
}

// dropsInNoOrder reports whether a value is missing although an older one is shown.
func (k *control) dropsInNoOrder(ctx context.Context, t *trial) bool {
	values := k.values[t.pair]
	// The younger values are read first, because an older one may expire meanwhile.
	isMissed := false
	for at := len(values) - 1 - minRounds/4; at >= 0; at -= 1 + len(values)/maxSurveyed {
		isShown := k.shows(ctx, t.pair, values[at].number, 0)
		if isShown && isMissed {
			return true
		}
		isMissed = isMissed || !isShown
	}
	return false
}

// witnesses returns the oldest values that are still shown and that have no more newer ones, or no greater age, than a
// trial allows.
func (k *control) witnesses(ctx context.Context, t *trial) []pairs.Number {
	values := k.values[t.pair]
	if len(values) == 0 {
		return nil
	}
	all := []pairs.Number{values[max(0, len(values)-t.window)].number}
	isYoung := func(v written) bool { return k.Clock.Now()-v.at <= withMoreTime(t.Age) }
	if at := slices.IndexFunc(values, isYoung); at >= 0 && t.Elapsed > 0 {
		all = append(all, values[at].number)
	}
	return lists.Filter(all, func(n pairs.Number) bool { return k.shows(ctx, t.pair, n, 0) })
}

// losingWitnesses returns the trials that lose a witness during a step.
func (k *control) losingWitnesses(ctx context.Context, trials []*trial, step func()) []*trial {
	before := make(map[*trial][]pairs.Number)
	for _, t := range trials {
		before[t] = k.witnesses(ctx, t)
	}
	step()
	return lists.Filter(trials, func(t *trial) bool {
		return !lists.All(before[t], func(n pairs.Number) bool {
			// One node that still shows the value may only not have caught up with the step.
			isMissed := slices.ContainsFunc(k.Nodes, func(node string) bool { return k.misses(ctx, node, t.pair, n) })
			return !isMissed && k.shows(ctx, t.pair, n, showTime)
		})
	})
}

// maintain performs the actions that the test may have performed, because one of them may remove old values.
func (k *control) maintain(ctx context.Context) {
	actions := k.Maintenance()
	if len(actions) == 0 {
		return
	}
	perform := func() {
		for _, name := range slices.Sorted(maps.Keys(actions)) {
			// An action that fails has removed nothing.
			_ = k.Await(ctx, probe.TransferTimeout, func(ctx context.Context) error {
				return actions[name](ctx, k.client.server)
			})
		}
	}
	for _, t := range k.losingWitnesses(ctx, k.undecided(dropsValues), perform) {
		t.show("a value vanished after the actions of `maintenance`")
	}
}

// letTimePass writes slowly for as long as the test has lasted, and reads each value when it is as old as the one of
// the test. It lasts so long because an application may remove old values only from time to time.
func (k *control) letTimePass(ctx context.Context) {
	waiting := func() []*trial {
		return lists.Filter(k.undecided(dropsValues), func(t *trial) bool { return t.Elapsed > 0 })
	}
	const tick = showTime / 4
	pause, end := tick, k.Clock.Now()
	for _, t := range waiting() {
		// A value must not get more newer ones than the trial allows.
		pause = max(pause, withMoreTime(t.Age)/time.Duration(t.window))
		end = max(end, k.Clock.Now()+withMoreTime(t.Elapsed)+withMoreTime(t.Age))
		// An application that is full has only the values that it has got so far.
		t.next = max(0, len(k.values[t.pair])-1)
	}
	for _, t := range waiting() {
		if pause > withMoreTime(t.Age)-t.Age {
			t.obstacle = "the control could not write often enough to notice every cleanup"
		}
	}
	for next := k.Clock.Now(); len(waiting()) > 0 && k.Clock.Now() < end && !k.isOver() && k.Sleep(ctx, tick); {
		if k.Clock.Now() >= next {
			next += pause
			k.writeRound(ctx)
			k.readNewest(ctx, waiting())
		}
		for _, t := range waiting() {
			k.lookAtAged(ctx, t)
		}
	}
}

// readNewest reads the values of the latest round if the test has read its value, because that may start its expiry.
func (k *control) readNewest(ctx context.Context, trials []*trial) {
	for _, t := range trials {
		if values := k.values[t.pair]; t.Reads > 0 && len(values) > 0 {
			k.shows(ctx, t.pair, values[len(values)-1].number, 0)
		}
	}
}

// lookAtAged reads the values that have reached the age of a trial.
func (k *control) lookAtAged(ctx context.Context, t *trial) {
	allowed := withMoreTime(t.Age)
	for ; t.next < len(k.values[t.pair]); t.next++ {
		value := k.values[t.pair][t.next]
		age := k.Clock.Now() - value.at
		switch {
		case age < allowed:
			return
		case k.shows(ctx, t.pair, value.number, 0):
		case age > withMoreTime(allowed):
			// Another trial has kept the control busy, so the value was read too late to count.
			t.obstacle = "values expire without faults too, but the control could not tell how soon"
		case k.isSaturated[t.pair] && errors.Is(k.client.await(ctx, t.pair, value.number, showTime), errNotShown),
			!k.shows(ctx, t.pair, value.number, showTime) && k.showsNewValue(ctx, t.pair):
			t.show("a value vanished within %s", words.Duration(age))
			return
		}
	}
}

// elect replaces the leader, because many applications clean up then. That is a fault, so it cannot show a habit. But a
// loss may be accused only if an election is ruled out as its reason.
func (k *control) elect(ctx context.Context) {
	trials := lists.Filter(k.undecided(dropsValues), func(t *trial) bool { return t.AreOldest && t.obstacle == "" })
	if len(trials) == 0 {
		return
	}
	isElected := false
	cleaning := k.losingWitnesses(ctx, trials, func() {
		isElected = len(k.isSaturated) == 0 &&
			k.underNextLeader(ctx, k.Failovers, k.client.server, func([]string) { k.Sleep(ctx, consistency.Convergence) })
	})
	for _, t := range trials {
		switch {
		case !isElected:
			t.obstacle = "that did not happen without faults, but the control could not replace its leader"
		case slices.Contains(cleaning, t):
			t.obstacle = "a control lost its oldest values only when it replaced its leader"
		}
	}
}
