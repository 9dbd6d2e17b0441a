package lostchanges

import (
	"context"
	"errors"
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// learnPresence waits until any node shows a value, and learns from that answer.
func (d *discovery) learnPresence(ctx context.Context, p *pairs.Pair, n pairs.Number, limit time.Duration) error {
	_, err := d.offer(ctx, d.server, limit, func(ctx context.Context, client declared.Client) error {
		isShown, err := p.LearnPresence(ctx, client, n)
		if err == nil && !isShown {
			return errNotShown
		}
		return err
	})
	return err
}

// learnAbsence learns how the read answers for a new key, and for a key that has had only the earlier requests. Some
// applications answer with an error then.
func (d *discovery) learnAbsence(ctx context.Context, p *pairs.Pair) {
	p.Absent = nil
	learn := func(ctx context.Context, client declared.Client, n pairs.Number) error {
		answer, err := client.Send(ctx, p.Read.Name, p.KeyOf(n), 0)
		if err != nil && !errors.As(err, new(answers.Error)) {
			return err
		}
		// An answer says nothing about the key unless the node serves reads.
		if sight, _ := p.Look(ctx, client, p.Sample); sight != pairs.Shown {
			return errNotShown
		}
		p.Absent = append(p.Absent, pairs.FormOf(answer))
		return nil
	}
	// An error only leaves more answers unclear.
	n := d.unused()
	read := func(ctx context.Context, client declared.Client) error { return learn(ctx, client, n) }
	_, _ = d.offer(ctx, d.server, 0, read)
	if len(p.Earlier) > 0 {
		_ = d.ask(ctx, d.server, func(ctx context.Context, client declared.Client) error { return p.Prepare(ctx, client, n) })
		_, _ = d.offer(ctx, d.server, 0, read)
	}
}

// learnEcho finds out whether the read repeats its ID.
func (d *discovery) learnEcho(ctx context.Context, p *pairs.Pair) error {
	if len(p.Read.Needs) == 0 {
		return nil
	}
	n := d.unused()
	_, err := d.offer(ctx, d.server, 3*showTime, func(ctx context.Context, client declared.Client) error {
		return p.LearnEcho(ctx, client, n)
	})
	return err
}

// learnFollowers sends the change to a node that has not served it. If that node declines it without an effect, the
// same answer during the test needs no further proof that it is no acknowledgement.
func (d *discovery) learnFollowers(ctx context.Context, p *pairs.Pair) {
	p.Change.OfFollowers = nil
	others := probe.Except(d.env.Nodes, d.server)
	n := d.unused()
	prepare := func(ctx context.Context, client declared.Client) error { return p.Prepare(ctx, client, n) }
	if len(others) == 0 || d.ask(ctx, d.server, prepare) != nil {
		return
	}
	var answer declared.Answer
	err := d.ask(ctx, others[0], func(ctx context.Context, client declared.Client) (err error) {
		answer, err = client.Send(ctx, p.Change.Name, p.KeyOf(n), n.Value())
		return err
	})
	if errors.Is(err, probe.ErrNoClient) || err == nil && p.Change.Form.Fits(answer) {
		return
	}
	// A follower that forwards the change may answer in its own words, and the value may then take a while to appear.
	var limit time.Duration
	if err == nil {
		limit = showTime
	}
	if errors.Is(d.await(ctx, p, n, limit), errNotShown) {
		p.Change.OfFollowers = []pairs.Form{pairs.FormOf(answer)}
	}
}
