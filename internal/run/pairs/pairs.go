// Package pairs turns the requests of an application into registers that are written once.
//
// If a read shows the unique value that a change has carried, the two are a [Pair]. The [Workload] sends only the
// requests of pairs, and uses a new key for each value, so no other change can remove one. Package lostchanges finds
// the pairs, and decides which missing values are no habit of the application. The ordinary checker of registers then
// judges those.
package pairs

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/requests"
)

// Number identifies a register, and determines both its key and its value.
type Number int64

// These numbers begin the ranges of the registers. The keys of scripts lie between the last two. All have the same
// length, so an application that sorts its keys sorts them by their age.
const (
	FirstOfDiscovery Number = 1_000_001
	firstOfWorkload  Number = 2_000_001
	firstOfChecks    Number = 9_000_001
)

// NumberOf returns the register of a key, and reports whether the key has one.
func NumberOf(key string) (Number, bool) {
	n, err := strconv.ParseInt(strings.TrimPrefix(key, "k"), 10, 64)
	return Number(n), err == nil && Number(n) >= FirstOfDiscovery
}

// Key returns the key of the register in the history.
func (n Number) Key() string { return fmt.Sprint("k", int64(n)) }

// Value returns the only value that the register ever gets.
func (n Number) Value() int64 { return requests.PairValue(int64(n)) }

// EarlierValue returns the value for the request at a position before the change.
func (n Number) EarlierValue(position int) int64 { return n.Value() + int64(position+1)*10_000_000 }

// Step is a request, with the form of the answers that it has got without faults.
type Step struct {
	requests.Request
	Form Form
}

// Pair is a change with a read that shows its value. It is not modified once a workload uses it.
type Pair struct {
	// Earlier are the requests that a new key needs before the change.
	Earlier []Step
	Change  Step
	Read    requests.Request
	// SharedKey is set if the application accepts no new keys, but adds the values of this key to each other.
	SharedKey string
	// Absent has the forms of the answers to a read without the value.
	Absent []Form
	// Sample is a register that was written without faults, and that anybody may read.
	Sample Number
}

func (p *Pair) String() string {
	text := "the read " + p.Read.Name + " shows the change " + p.Change.Name
	if len(p.Earlier) > 0 {
		text += " after " + lists.And(lists.Map(p.Earlier, func(s Step) string { return s.Name }))
	}
	return text
}

// IsNamed reports whether the system file promises that the read keeps showing the value.
func (p *Pair) IsNamed() bool { return p.Change.ShownBy == p.Read.Name }

// KeyOf returns the key that the requests for a register have.
func (p *Pair) KeyOf(n Number) string {
	if p.SharedKey != "" {
		return p.SharedKey
	}
	return n.Key()
}

// unproven is the error of a change whose answer proves neither that it had an effect nor that it had none.
type unproven struct{ error }

func (u unproven) Unwrap() error { return u.error }

// unacknowledged is an answer that shows that the node serves, but that is no acknowledgement.
type unacknowledged struct{ text string }

func (u unacknowledged) Error() string { return u.text }
func (unacknowledged) Unwrap() error   { return unproven{new(histories.Refusal)} }

// unusual is the kind of [unacknowledged] answer that the rules of the system file take for a success.
type unusual struct{ unacknowledged }

// Write sends the earlier requests and the change.
func (p *Pair) Write(ctx context.Context, client requests.Client, n Number) error {
	if err := p.Prepare(ctx, client, n); err != nil {
		return err
	}
	return p.Complete(ctx, client, n)
}

// Prepare sends the earlier requests.
func (p *Pair) Prepare(ctx context.Context, client requests.Client, n Number) error {
	for i, step := range p.Earlier {
		if err := p.send(ctx, client, step, n, n.EarlierValue(i)); err != nil {
			return err
		}
	}
	return nil
}

// Complete sends the change for a prepared register. It returns nil only for an acknowledgement.
func (p *Pair) Complete(ctx context.Context, client requests.Client, n Number) error {
	err := p.send(ctx, client, p.Change, n, n.Value())
	if _, isUnusual := errors.AsType[unusual](err); !isUnusual {
		return err
	}
	// The answer may only name a new leader, for example. If so, the value is there.
	if sight, _ := p.Look(ctx, client, n); sight == Shown {
		return nil
	}
	return err
}

// send takes an answer for an acknowledgement if it has its usual form, because some applications report errors with
// the status 200. For a named pair, the file's own rules decide.
func (p *Pair) send(ctx context.Context, client requests.Client, step Step, n Number, value int64) error {
	answer, err := client.Send(ctx, step.Name, p.KeyOf(n), value)
	switch {
	case p.IsNamed() && !answer.IsAssumed:
		return err
	case err != nil && answers.IsFull(answer.Status):
		return unacknowledged{err.Error()}
	case err != nil:
		return unproven{err}
	case answer.Status == http.StatusAccepted:
		return unacknowledged{step.Name + " was only accepted, with the status 202"}
	case !step.IsRead && !step.Form.Fits(answer):
		return unusual{unacknowledged{step.Name + " got an unusual answer: " + quote(answer)}}
	}
	return nil
}

// Sight is what a read has seen of a value.
type Sight int

const (
	// Unclear means that the answer lacks the value, but may be an error.
	Unclear Sight = iota
	// Missing means that the answer is like the answer for a key without a value.
	Missing
	// Shown means that the answer has the value.
	Shown
)

// Look reads a register once.
func (p *Pair) Look(ctx context.Context, client requests.Client, n Number) (Sight, error) {
	answer, err := client.Send(ctx, p.Read.Name, p.KeyOf(n), 0)
	switch {
	case errors.Is(err, requests.ErrNotKept) && n != p.Sample:
		// The change was never answered, so nobody can ask for its value. The caller still wants to know if the node serves.
		_, err := p.Look(ctx, client, p.Sample)
		return Missing, err
	case errors.Is(err, answers.ErrTooLong):
		return Unclear, nil
	case err != nil && !errors.As(err, new(answers.Error)):
		return Unclear, err
	case err == nil && shows(p.Read, answer, n.Value()):
		return Shown, nil
	case slices.ContainsFunc(p.Absent, func(f Form) bool { return f.Fits(answer) }):
		return Missing, nil
	case err == nil && len(p.Absent) == 0 && answers.IsNotFound(answer.Status):
		return Missing, nil
	}
	return Unclear, err
}
