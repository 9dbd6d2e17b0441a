package pairs

import (
	"context"
	"errors"
	"net/http"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// Outcome is what the answer to a change says about its effect.
type Outcome int

// The outcomes up to [Unusual] allow the change to take effect.
const (
	Acknowledged Outcome = iota
	// Indeterminate means that there was no answer, or an error that promises nothing.
	Indeterminate
	// Accepted is the status 202, with which HTTP says that the work is not done yet.
	Accepted
	// ReportsError means that the answer has a status of success, but a field for an error. MentionsError means that it
	// only has a word for one.
	ReportsError
	MentionsError
	// LikeFollower means that the answer has a status of success, but that a follower has given it without faults, for a
	// change that had no effect.
	LikeFollower
	// Unusual is any other answer that has a status of success, but not the form of an acknowledgement.
	Unusual
	// Rejected means that the status suggests a refusal, but that nothing shows what the application means by it.
	Rejected
	// RejectedAsUsual is a refusal that a rule of an unnamed pair describes, or that has had no effect when a follower
	// gave it without faults.
	RejectedAsUsual
	// RejectedAsStated is a refusal by the change's own rules in the system file.
	RejectedAsStated
	// NotSent means that no node has got the change.
	NotSent
)

// unacknowledged is an answer that shows that the node serves, but that is no acknowledgement.
type unacknowledged struct {
	text    string
	outcome Outcome
}

func (u unacknowledged) Error() string { return u.text }
func (unacknowledged) Unwrap() error   { return new(histories.Refusal) }

// IsUnusual reports whether a change has failed only because its answer was [Unusual].
func IsUnusual(err error) bool {
	answer, is := errors.AsType[unacknowledged](err)
	return is && answer.outcome == Unusual
}

// Write sends the earlier requests and the change.
func (p *Pair) Write(ctx context.Context, client declared.Client, n Number) error {
	if err := p.Prepare(ctx, client, n); err != nil {
		return err
	}
	return p.Complete(ctx, client, n)
}

// Prepare sends the earlier requests.
func (p *Pair) Prepare(ctx context.Context, client declared.Client, n Number) error {
	for i, step := range p.Earlier {
		sent, err := p.send(ctx, client, step, n, n.EarlierValue(i))
		p.Ledger.addEarlier(sent)
		if err != nil {
			return err
		}
	}
	return nil
}

// Complete sends the change for a prepared register. It returns nil only for an acknowledgement.
func (p *Pair) Complete(ctx context.Context, client declared.Client, n Number) error {
	sent, err := p.send(ctx, client, p.Change, n, n.Value())
	if sent.Outcome == Unusual {
		// The answer may only name a new leader, for example. If so, the value is there.
		if sight, _ := p.Look(ctx, client, n); sight == Shown {
			sent.Outcome = Acknowledged
			err = nil
		}
	}
	p.Ledger.add(n, p.KeyOf(n), sent)
	return err
}

// send sends one request, and returns an error unless it was acknowledged.
func (p *Pair) send(ctx context.Context, client declared.Client, step Step, n Number, value int64) (Send, error) {
	sent := Send{Name: step.Name, Began: p.Ledger.now()}
	answer, err := client.Send(ctx, step.Name, p.KeyOf(n), value)
	sent.Ended = p.Ledger.now()
	sent.Outcome = p.outcomeOf(step, answer, err)
	switch sent.Outcome {
	case Accepted:
		err = unacknowledged{step.Name + " was only accepted, with the status 202", Accepted}
	case ReportsError, MentionsError, LikeFollower, Unusual:
		err = unacknowledged{step.Name + " got an unusual answer: " + quote(answer), sent.Outcome}
	}
	if err == nil {
		return sent, nil
	}
	sent.Answer = err.Error()
	if answers.IsFull(answer.Status) && !p.isStated(answer) {
		// The node serves, so the run has no outage.
		err = unacknowledged{err.Error(), sent.Outcome}
	}
	return sent, err
}

// isStated reports whether the system file says what an answer means for the value.
func (p *Pair) isStated(answer declared.Answer) bool { return p.IsNamed() && !answer.IsAssumed }

// outcomeOf takes an answer for an acknowledgement only if it has its usual form, because some applications report
// errors with the status 200. For a named pair, the file's own rules decide.
func (p *Pair) outcomeOf(step Step, answer declared.Answer, err error) Outcome {
	// A success that lacks a value for `keep` comes with an error.
	isSuccess := err == nil || answer.Found
	switch {
	case err == nil && (p.isStated(answer) || step.IsRead):
		return Acknowledged
	case !isSuccess:
		return p.outcomeOfError(step, answer, err)
	case answer.Status == http.StatusAccepted:
		return Accepted
	case err == nil && step.Form.Fits(answer):
		return Acknowledged
	case step.Form.reportsError(answer):
		return ReportsError
	case fitsAny(step.OfFollowers, answer):
		return LikeFollower
	case step.Form.mentionsError(answer):
		return MentionsError
	}
	return Unusual
}

func (p *Pair) outcomeOfError(step Step, answer declared.Answer, err error) Outcome {
	switch {
	case histories.Outcome(err) != histories.Fail:
		return Indeterminate
	case errors.Is(err, declared.ErrNotKept) || errors.Is(err, histories.ErrNotSent) && answer.Status == 0:
		return NotSent
	case p.isStated(answer):
		return RejectedAsStated
	case !answer.IsAssumed || fitsAny(step.OfFollowers, answer):
		return RejectedAsUsual
	}
	return Rejected
}
