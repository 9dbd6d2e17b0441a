package application

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/workloads/jsondiff"
)

// read is a request for a key. The key has no name if the request needs none.
type read struct {
	request *declared.Request
	key     key
}

func (r read) String() string {
	if r.key.name == "" {
		return "the read " + r.request.Name
	}
	return fmt.Sprintf("the read %s of %s", r.request.Name, r.key.name)
}

// answer is what a node has returned.
type answer struct {
	read
	node     string
	leader   string
	document any
}

// reads returns each read for each key.
func (c *Comparison) reads() (all []read) {
	for i := range c.requests {
		switch r := &c.requests[i]; {
		case !r.IsRead:
		case r.UsesKey:
			all = append(all, lists.Map(c.keys, func(k key) read { return read{r, k} })...)
		default:
			all = append(all, read{request: r})
		}
	}
	return all
}

// ask returns the answer of the first node that gives one. Its error is not that of a follower, if there is another.
func (c *Comparison) ask(ctx context.Context, r read, nodes ...string) (_ answer, failure error) {
	for _, node := range nodes {
		got, err := c.cluster.Send(ctx, node, r.request.Name, r.key.name, 0)
		switch {
		case err == nil && got.Found:
			document, _ := jsondiff.Parse(got.Data)
			a := answer{r, node, c.cluster.Present()[0], document}
			c.noteOwnValues(a)
			return a, nil
		case err == nil:
			return answer{r, node, c.cluster.Present()[0], jsondiff.Missing{}}, nil
		case failure == nil || isRedirect(failure):
			failure = fmt.Errorf("%s: %w", node, err)
		}
	}
	return answer{}, failure
}

func isRedirect(err error) bool { return errors.As(err, new(*histories.NotLeader)) }

const (
	// quietTime is the time between two readings without a step. It lets a clock with whole seconds advance.
	quietTime = 1100 * time.Millisecond
	// maxReadings bounds the wait for open requests, and for the work that changes have started.
	maxReadings = 10
)

// Record records the answers with which the next steps are compared, once they have settled. A field that differs
// between all of three readings is left out. Record reports whether the cluster has served.
func (c *Comparison) Record(ctx context.Context) bool {
	isFirst := c.recorded == nil
	if !c.readAll(ctx) {
		return false
	}
	var before map[string]bool
	for range maxReadings {
		changed, served := c.readAgain(ctx, quietTime)
		if !served {
			return false
		}
		now := make(map[string]bool)
		for _, d := range changed {
			place := d.recorded.String() + d.Place("")
			now[place] = true
			if before[place] {
				c.leaveOutChanging(d)
			}
		}
		before = now
		if !slices.ContainsFunc(changed, c.counts) {
			break
		}
	}
	c.noteData(c.recorded)
	if isFirst {
		c.surveyNodes(ctx)
	}
	return true
}

// readAll replaces the recorded answers. It omits a read that fails while later ones succeed, because some systems
// answer with an error if a key has no data.
func (c *Comparison) readAll(ctx context.Context) bool {
	c.recorded = nil
	c.readAt = c.cluster.Now()
	var last error
	end := c.cluster.Now() + c.patience
	for left := c.reads(); len(left) > 0; {
		served := len(c.recorded)
		left = slices.DeleteFunc(left, func(r read) bool {
			if c.cluster.Now() > end {
				return false
			}
			got, err := c.ask(ctx, r, c.cluster.Present()...)
			if err != nil {
				last = fmt.Errorf("%s has failed on %w", r, err)
				return errors.Is(err, declared.ErrNotKept)
			}
			c.recorded = append(c.recorded, got)
			end = c.cluster.Now() + c.patience
			return true
		})
		if len(left) == 0 || served > 0 && served == len(c.recorded) && c.serves(ctx) {
			c.noteUnanswered(left, last)
			break
		}
		if c.cluster.Now() > end || !c.cluster.Sleep(ctx, failurePause) {
			c.Note(evidence.AnswersIncomplete, "%v", last)
			return false
		}
	}
	return true
}

func (c *Comparison) serves(ctx context.Context) bool {
	_, err := c.ask(ctx, c.recorded[0].read, c.cluster.Present()...)
	return err == nil
}

// noteUnanswered says so if a request is not compared for any key, or not for one whose answer is too long.
func (c *Comparison) noteUnanswered(left []read, last error) {
	for _, r := range left {
		isAnswered := slices.ContainsFunc(c.recorded, func(a answer) bool { return a.request == r.request })
		if !isAnswered || errors.Is(last, answers.ErrTooLong) {
			c.Note(evidence.AnswersUntested, "%s is not compared, because it gets no answer; %v", r, last)
			return
		}
	}
}

// readAgain waits, replaces the recorded answers, and returns what has changed. It returns no differences between
// nodes or leaders, or across a snapshot, because those are what the comparison looks for.
func (c *Comparison) readAgain(ctx context.Context, wait time.Duration) (changed []difference, served bool) {
	leader := c.cluster.Present()[0]
	since := c.readAt
	before := make(map[read]*answer)
	for i, a := range c.recorded {
		before[a.read] = &c.recorded[i]
	}
	if !c.cluster.Sleep(ctx, wait) || !c.readAll(ctx) {
		return nil, false
	}
	for _, now := range c.recorded {
		isUndisturbed := leader == c.cluster.Present()[0] && !c.cluster.HasLoadedSnapshot(now.node, since)
		if earlier := before[now.read]; earlier != nil && earlier.node == now.node && isUndisturbed {
			changed = append(changed, c.differences(earlier, now)...)
		}
	}
	return changed, true
}

// differences returns those that count.
func (c *Comparison) differences(recorded *answer, now answer) (found []difference) {
	for _, one := range jsondiff.Compare(recorded.document, now.document) {
		d := difference{Difference: one, recorded: recorded, node: now.node, leader: now.leader}
		if c.counts(d) {
			found = append(found, d)
		}
	}
	return found
}

// Compare reads again after a step, and reports whether all answers are the recorded ones. A node may lag, so it is
// asked until it agrees or its time is over. An error means that no node answers a read any more.
func (c *Comparison) Compare(ctx context.Context, step Step) (isSame bool, err error) {
	found, err := c.compareOn(ctx, c.cluster.Present)
	if step.IsElection {
		c.leaveOutCleanup(found)
		found = lists.Filter(found, c.counts)
	}
	for _, node := range c.cluster.Present()[1:] {
		if err != nil || len(found) > 0 || !slices.Contains(c.readers, node) {
			continue
		}
		var silence error
		found, silence = c.compareOn(ctx, func() []string { return []string{node} })
		if silence != nil && len(found) == 0 && ctx.Err() == nil {
			c.readers = slices.DeleteFunc(c.readers, func(reader string) bool { return reader == node })
			c.Note(evidence.AnswersUntested, "%s was no longer compared as a follower, because %v", node, silence)
		}
	}
	if ctx.Err() != nil || len(found) == 0 && err != nil {
		return false, err
	}
	after := step.Describe()
	for i, d := range c.deferred {
		if d.after == "" {
			c.deferred[i] = c.explained(d, step)
		}
	}
	if len(found) == 0 {
		c.steps++
		c.values = max(c.values, c.countValues())
		c.Note(evidence.AnswersSame, "%s", after)
		return true, nil
	}
	for _, d := range found {
		c.found = append(c.found, c.explained(d, step))
	}
	c.Note(evidence.AnswersDiffer, "%s", c.found[0])
	return false, nil
}

// explained returns a difference with the step that has shown it. A snapshot is named first if a node has loaded one
// since the data was written. An older snapshot can still have lost what later entries depend on, such as a counter.
func (c *Comparison) explained(d difference, step Step) difference {
	d.after = step.Describe()
	d.finding = step.ApplicationFinding
	if step.LookAt != LookAtApply {
		return d
	}
	for _, node := range []string{d.recorded.node, d.node} {
		snapshots := LookAtRestore + ", because " + node + " had loaded one"
		if c.cluster.HasLoadedSnapshot(node, d.recorded.key.changed) {
			d.finding.LookAt = snapshots + "; or else at " + LookAtApply
			break
		}
		if c.cluster.HasLoadedSnapshot(node, 0) {
			d.finding.LookAt = LookAtApply + "; and at " + snapshots
		}
	}
	return d
}

// compareOn returns the differences that remain on the first of some nodes that answers, and the error of a read that
// none has answered in the end.
func (c *Comparison) compareOn(ctx context.Context, nodes func() []string) (found []difference, failure error) {
	var left []*answer
	for i := range c.recorded {
		left = append(left, &c.recorded[i])
	}
	firstSeen := make(map[*answer]time.Duration)
	end := c.cluster.Now() + c.patience
	for pause := failurePause; ; pause = min(2*pause, max(quietTime, c.patience/4)) {
		isLast := c.cluster.Now() > end
		found = nil
		failure = nil
		left = slices.DeleteFunc(left, func(recorded *answer) bool {
			if failure != nil { // each further read could take a whole timeout
				return false
			}
			now, err := c.ask(ctx, recorded.read, nodes()...)
			if err != nil {
				failure = fmt.Errorf("%s has failed on %w", recorded.read, err)
				return false
			}
			if _, isSeen := firstSeen[recorded]; !isSeen {
				firstSeen[recorded] = c.cluster.Now()
				end = c.cluster.Now() + c.patience
				isLast = false
			}
			before := len(found)
			for _, d := range c.differences(recorded, now) {
				d.at = firstSeen[recorded]
				if c.describesNode(d) != "" {
					c.deferred = append(c.deferred, d)
				} else {
					found = append(found, d)
				}
			}
			return len(found) == before
		})
		if len(left) == 0 || isLast || !c.cluster.Sleep(ctx, pause) {
			return found, failure
		}
	}
}

// countValues returns how many values of the recorded answers are compared.
func (c *Comparison) countValues() (count int) {
	for i := range c.recorded {
		jsondiff.Scalars(jsondiff.Path{}, c.recorded[i].document, func(path jsondiff.Path, _ string) {
			if c.counts(difference{Path: path, recorded: &c.recorded[i]}) {
				count++
			}
		})
	}
	return count
}
