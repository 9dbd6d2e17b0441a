package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// Lock is what a system promises for its locks.
type Lock struct {
	// Lease is how long a grant or a renewal lasts at least, or `none` if a lock is held until its release. The default
	// of `plain-lock` is `none`.
	Lease string `yaml:"lease,omitempty"`
	// Fencing is true if the tokens of `plain-lock` are integers that rise with each grant.
	Fencing bool `yaml:"fencing,omitempty"`
	// Renews is true if the client program performs `renew`.
	Renews bool `yaml:"renews,omitempty"`
}

// Locks returns what the file says about its locks.
func (s *Spec) Locks() declared.Lock {
	own := s.Client.Lock
	lease, _ := time.ParseDuration(own.Lease) // 0 for none
	return declared.Lock{
		IsStated: own.Lease != "", Lease: lease, Fencing: own.Fencing,
		Renews: own.Renews || s.Client.Operations[declared.PlainLock][declared.Renew] != nil,
	}
}

func (s *Spec) checkLock() error {
	c := &s.Client
	switch lock := s.Locks(); {
	case c.Lock != Lock{} && !c.declares(declared.PlainLock) && !c.declares(lockWorkload):
		return errors.New("client.lock: want the workload plain-lock or lock too, in client.workloads or client.operations")
	case lock.IsStated && c.Lock.Lease != "none" && lock.Lease <= 0:
		return fmt.Errorf("client.lock.lease: %q: want a duration with a unit, such as 2s, or none", c.Lock.Lease)
	case c.Lock.Renews && len(c.Program) == 0:
		return errors.New("client.lock.renews: only a program has this key; renew in client.operations is the request")
	case lock.Renews && lock.Lease == 0:
		return errors.New("client.lock.lease: want the length of the lease that renew extends, such as 2s")
	}
	return nil
}

// grant is what the owner of a lock needs in order to renew and release it.
type grant struct {
	token string
	// values holds what acquire and the steps before it have kept.
	values map[string]string
}

// lockGrants has the grant of each owner that has not released its lock. It is safe for concurrent use.
type lockGrants struct {
	mu      sync.Mutex
	byOwner map[int64]grant
}

func (g *lockGrants) of(owner int64) grant {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.byOwner[owner]
}

// set forgets the owner if the grant is empty.
func (g *lockGrants) set(owner int64, held grant) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if held.token == "" && len(held.values) == 0 {
		delete(g.byOwner, owner)
	} else {
		g.byOwner[owner] = held
	}
}

// lockRequest sends an operation on a plain lock once, and returns the token in its answer, if there is one. An acquire
// adds what it keeps to the values of the operation.
type lockRequest func(ctx context.Context, f string, o operation) (token string, err error)

// performOnPlainLock performs an operation of the workload plain-lock.
func (s *System) performOnPlainLock(
	ctx context.Context, send lockRequest, f, lock string, value histories.Value,
) (reply histories.Reply, err error) {
	if f == declared.Probe || f == declared.Try {
		return s.tryLock(ctx, send, f, lock)
	}
	owner, _ := value.Int()
	held := s.grants.of(owner)
	if f == declared.Acquire {
		held.values = make(map[string]string)
	}
	token, err := send(ctx, f, operation{Key: lock, Value: owner, Token: held.token, kept: &kept{values: held.values}})
	held.token = cmp.Or(token, held.token)
	switch {
	case errors.As(err, new(*histories.Refusal)):
		s.grants.set(owner, grant{})
		return reply, refusalWith{"refused"}
	case err != nil:
		return reply, err
	case f == declared.Release:
		held = grant{}
	}
	s.grants.set(owner, held)
	if f != declared.Acquire || !s.spec.Client.Lock.Fencing {
		return reply, nil
	}
	reply.Revision, err = parseToken(token)
	s.failure.note(err)
	return reply, err
}

// tryLock acquires a lock for a new owner, and releases it. A probe uses a lock of its own.
func (s *System) tryLock(ctx context.Context, send lockRequest, f, lock string) (histories.Reply, error) {
	owner := histories.Int(s.probeValue())
	if f == declared.Probe {
		lock += "-" + owner.String()
	}
	_, err := s.performOnPlainLock(ctx, send, declared.Acquire, lock, owner)
	if err == nil {
		_, _ = s.performOnPlainLock(ctx, send, declared.Release, lock, owner) // No checker relies on this release.
	}
	switch {
	case f == declared.Try && err == nil:
		return histories.Reply{Value: histories.Int(histories.Word(declared.Free))}, nil
	case f == declared.Try && errors.As(err, new(*histories.Refusal)):
		return histories.Reply{Value: histories.Int(histories.Word(declared.Held))}, nil
	}
	return histories.Reply{}, err
}

// parseToken returns the number of a fencing token.
func parseToken(text string) (int64, error) {
	token, err := strconv.ParseInt(strings.Trim(text, `"`), 10, 64)
	switch {
	case errors.Is(err, strconv.ErrRange):
		return 0, fmt.Errorf("the fencing token %s exceeds 63 bits; if it is made of the time, a simulation needs a later "+
			"date than 2000, as in \"virtual-date: 2026-01-01\"", excerpt([]byte(text)))
	case err != nil:
		return 0, fmt.Errorf("the fencing token %q is no integer: the value of a grant must be its token",
			excerpt([]byte(text)))
	}
	return token, nil
}

// sendToLock is the [lockRequest] of the requests in the file.
func (c *client) sendToLock(ctx context.Context, f string, o operation) (token string, err error) {
	r := c.spec.Client.Operations[declared.PlainLock][f]
	_, answer, err := c.exchange(ctx, r, o)
	if err != nil {
		return "", err
	}
	rule := r.ruleFor(&answer)
	if rule.Means == meansNotFound {
		return "", new(histories.Refusal)
	}
	if f == declared.Acquire {
		if err := c.system.keepOfGrant(answer, o.values); err != nil {
			return "", err
		}
	}
	if rule.Value == "" {
		return "", nil
	}
	token, err = keptSelector{selector: rule.value}.valueIn(answer)
	if err != nil {
		return "", fmt.Errorf("%s: the selector %q: %w: %s", rule.value.key, rule.Value, err, excerpt(answer.data))
	}
	return token, nil
}

// sendToLock is the [lockRequest] of the program, which gets each token as the JSON that it has returned.
func (c *programClient) sendToLock(ctx context.Context, f string, o operation) (token string, err error) {
	r := request{Workload: declared.PlainLock, F: f, Key: o.Key, Value: o.Value}
	if o.Token != "" {
		r.Args = map[string]any{"token": decode([]byte(o.Token))}
	}
	if _, err := c.perform(ctx, r); err != nil || string(c.last.Value) == "null" {
		return "", err
	}
	return string(c.last.Value), nil
}
