package pairs

import (
	"context"
	"encoding/base64"
	"errors"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// StaleRead is the excuse for a read that has lagged, if the system file does not promise that it is fresh. A leader
// that answers after it was deposed looks the same, so a rule about reads cannot hold with it.
var StaleRead = grounds.ByStatement("stale-read")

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
func (p *Pair) Look(ctx context.Context, client declared.Client, n Number) (Sight, error) {
	answer, err := client.Send(ctx, p.Read.Name, p.KeyOf(n), 0)
	switch {
	case errors.Is(err, declared.ErrNotKept) && n != p.Sample:
		// The change was never answered, so nobody can ask for its value. The caller still wants to know if the node serves.
		_, err := p.Look(ctx, client, p.Sample)
		return Missing, err
	case errors.Is(err, answers.ErrTooLong):
		return Unclear, nil
	case err != nil && !errors.As(err, new(answers.Error)):
		return Unclear, err
	}
	found := find(p.Read, answer, n.Value())
	switch {
	case err == nil && found.copies > 0 && (p.Echo == nil || p.Present.Fits(answer) && !p.isEcho(answer)):
		p.noteShown(n, found)
		return Shown, nil
	case p.isEcho(answer), fitsAny(p.Absent, answer),
		err == nil && len(p.Absent) == 0 && answers.IsNotFound(answer.Status):
		p.Ledger.noteRead(n, func(r *Record) { r.IsMissing = true })
		return Missing, nil
	case err == nil && answer.Found && !p.Present.reportsError(answer) && !p.Present.mentionsError(answer):
		p.Ledger.noteRead(n, func(r *Record) { r.UnclearAnswer = quote(answer) })
	}
	return Unclear, err
}

func (p *Pair) noteShown(n Number, found sighting) {
	p.Ledger.noteRead(n, func(r *Record) {
		r.IsMissing = false
		r.Multiple = max(r.Multiple, found.multiple)
		r.Listed = max(r.Listed, 1+max(0, found.copies-p.Copies))
	})
}

// HasOneAnswer reports whether the read is the same request for all registers, as one for a whole list is.
func (p *Pair) HasOneAnswer() bool {
	return p.SharedKey != "" || !p.Read.UsesKey && len(p.Read.Needs) == 0
}

// LookAtAll reads all registers of a pair with [Pair.HasOneAnswer] in one request, and returns a function that says
// what the answer has seen of each. Asking for each would take a time that grows with the square of their number. The
// function is nil unless the answer has the newest value, which proves that it is not only about the sample.
func (p *Pair) LookAtAll(ctx context.Context, client declared.Client, newest Number) (func(Number) Sight, error) {
	answer, err := client.Send(ctx, p.Read.Name, p.KeyOf(p.Sample), 0)
	if err != nil || p.Present.reportsError(answer) || p.Present.mentionsError(answer) {
		return nil, err
	}
	all := newIndex(p.Read, answer)
	if all.find(newest.Value()).copies == 0 {
		return nil, nil
	}
	fitsAbsent := fitsAny(p.Absent, answer)
	quoted := quote(answer)
	return func(n Number) Sight {
		switch found := all.find(n.Value()); {
		case found.copies > 0:
			p.noteShown(n, found)
			return Shown
		case fitsAbsent:
			p.Ledger.noteRead(n, func(r *Record) { r.IsMissing = true })
			return Missing
		}
		p.Ledger.noteRead(n, func(r *Record) { r.UnclearAnswer = quoted })
		return Unclear
	}, nil
}

func (p *Pair) isEcho(answer declared.Answer) bool { return p.Echo != nil && p.Echo.Fits(answer) }

// LearnPresence reads a register that was written without faults, and notes how the answer has its value. It returns
// false if it has not.
func (p *Pair) LearnPresence(ctx context.Context, client declared.Client, n Number) (bool, error) {
	answer, err := client.Send(ctx, p.Read.Name, p.KeyOf(n), 0)
	found := find(p.Read, answer, n.Value())
	if err != nil || found.copies == 0 || p.isEcho(answer) {
		return false, err
	}
	p.Present.Add(answer)
	p.Copies = max(p.Copies, found.copies)
	return true, nil
}

// LearnEcho reads a register that nobody has written, with an ID that is made like that of the sample. That shows
// whether the read merely repeats its ID. It does nothing if the read has no ID that contains the value.
func (p *Pair) LearnEcho(ctx context.Context, client declared.Client, unwritten Number) error {
	keeper, keeps := client.(declared.Keeper)
	if !keeps || len(p.Read.Needs) == 0 || p.SharedKey != "" {
		return nil
	}
	isForged := false
	keeper.CopyKept(p.Sample.Key(), unwritten.Key(), func(kept string) string {
		forged := replaceValue(kept, p.Sample.Value(), unwritten.Value())
		isForged = isForged || forged != kept
		return forged
	})
	if !isForged {
		return nil
	}
	answer, err := client.Send(ctx, p.Read.Name, unwritten.Key(), 0)
	if err != nil && !errors.As(err, new(answers.Error)) {
		return err
	}
	if find(p.Read, answer, unwritten.Value()).copies > 0 {
		p.Echo = new(FormOf(answer))
	}
	return nil
}

// replaceValue replaces a value in an ID, which may be in base64.
func replaceValue(id string, from, to int64) string {
	replacer := strings.NewReplacer(strconv.FormatInt(from, 10), strconv.FormatInt(to, 10))
	for _, encoding := range []*base64.Encoding{
		base64.StdEncoding, base64.RawStdEncoding, base64.URLEncoding, base64.RawURLEncoding,
	} {
		decoded, err := encoding.DecodeString(id)
		if replaced := replacer.Replace(string(decoded)); err == nil && replaced != string(decoded) {
			return encoding.EncodeToString([]byte(replaced))
		}
	}
	return replacer.Replace(id)
}
