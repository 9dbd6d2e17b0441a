package oracle

import (
	"math/rand/v2"
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// hasRisingTokens reports whether each hold of a lock has a token of its own, which is greater than the earlier ones.
func hasRisingTokens(h history) bool {
	grants := h.acknowledged("acquire", "steal")
	for _, a := range grants {
		if a.revision == 0 || slices.ContainsFunc(grants, func(b *operation) bool {
			return a != b && (a.revision == b.revision && !isOneHold(h, a, b) || a.precedes(b) && a.revision > b.revision)
		}) {
			return false
		}
	}
	return true
}

// isOneHold reports whether two grants are to one owner, which has not released the lock in between.
func isOneHold(h history, a, b *operation) bool {
	return a.process == b.process && a.input.Equal(b.input) &&
		!slices.ContainsFunc(h.acknowledged("release"), func(release *operation) bool {
			return release.process == a.process && min(a.call, b.call) < release.call && release.call < max(a.call, b.call)
		})
}

// hold is the state of a lock. The owner 0 means that it is free.
type hold struct {
	owner int64
	since int // when the owner has asked for its latest grant or renewal
}

// hasOneHolder reports whether the lock never has two holders. The lease is a number of ticks, or 0 if there is none.
// A refusal claims nothing, and an owner gives its lock up by asking to release it, whatever the answer is.
func hasOneHolder(h history, lease int, ownerOf func(*operation) int64) bool {
	var effective history
	for _, op := range h {
		if op.f == "release" && !op.mayTakeEffect() {
			op = new(*op)
			op.outcome = ok
		}
		if op.mayTakeEffect() && slices.Contains([]string{"acquire", "steal", "renew", "release"}, op.f) {
			effective = append(effective, op)
		}
	}
	return hasOrder(effective, inRealTime, hold{}, func(held hold, op *operation) (hold, bool) {
		owner := ownerOf(op)
		switch {
		case op.f == "release" && held.owner == owner:
			return hold{}, true
		case op.f == "release":
			return held, true
		}
		mayHaveExpired := lease > 0 && op.end >= held.since+lease
		return hold{owner, op.call}, op.f == "steal" || held.owner == 0 || held.owner == owner || mayHaveExpired
	})
}

// fencedLock is the system of the workload lock. Each client acquires the lock, reads the register, writes it, and
// releases the lock.
type fencedLock struct {
	random    *rand.Rand
	token     int64
	isHeld    bool
	register  contents
	lastValue int64
	clients   [threads]struct {
		token int64
		next  string
		read  histories.Value
	}
	tokenOf map[*operation]int64
}

func fencedLocks(random *rand.Rand) system {
	return &fencedLock{random: random, tokenOf: make(map[*operation]int64)}
}

func (l *fencedLock) next(thread int) *operation {
	client := &l.clients[thread]
	op := &operation{f: client.next, key: "locked-0"}
	switch client.next {
	case "":
		op.f = pick(l.random, "acquire", "acquire", "acquire", "steal")
		op.key = "lock-0"
	case "release":
		op.key = "lock-0"
	case "write":
		l.lastValue++
		op.input = histories.Int(l.lastValue)
		if !client.read.IsNil() {
			op.f = "cas"
			op.input = histories.Ints(number(client.read), l.lastValue)
		}
	}
	l.tokenOf[op] = client.token
	return op
}

func (l *fencedLock) execute(op *operation) answer {
	switch {
	case op.f == "read":
		return result(l.register.first(op.key))
	case op.f == "acquire" && l.isHeld:
		return answer{outcome: refused}
	case op.f == "acquire" || op.f == "steal":
		l.isHeld = true
		l.token += 10
		return answer{outcome: ok, revision: l.token}
	case l.tokenOf[op] != l.token || !l.isHeld:
		return answer{outcome: failed}
	case op.f == "release":
		l.isHeld = false
	default:
		l.register = l.register.with(op.key, number(written(op)))
	}
	return done
}

func (l *fencedLock) completed(op *operation) {
	client := &l.clients[op.thread]
	switch {
	case op.outcome != ok || op.f == "release":
		client.next = ""
	case op.f == "read":
		client.read = op.value
		client.next = "write"
	case op.f == "write" || op.f == "cas":
		client.next = "release"
	default:
		client.token = op.revision
		client.next = "read"
	}
}

func (*fencedLock) finalReads() []*operation { return []*operation{{f: "read", key: "locked-0"}} }

func judgeFencedLock(h history) truth {
	protected := h.where(func(op *operation) bool { return op.key == "locked-0" })
	return correctIf(hasRisingTokens(h) && withRisingRevisions(register.judge(inRealTime))(protected) == correct)
}

// judgeExclusiveLock is the oracle of the workload lock for a system file that says that its locks have no lease.
func judgeExclusiveLock(h history) truth {
	if !hasOneHolder(h, 0, func(op *operation) int64 { return int64(op.thread + 1) }) {
		return violation
	}
	return judgeFencedLock(h)
}

// plainLock is the system of the workload plain-lock. Its leases last longer than it has promised.
type plainLock struct {
	random           *rand.Rand
	renews           bool
	owner, lastOwner int64
	token            int64
	granted          [threads]int64 // the owner as which each client holds the lock
}

func plainLocks(renews bool) func(*rand.Rand) system {
	return func(random *rand.Rand) system { return &plainLock{random: random, renews: renews} }
}

func (l *plainLock) next(thread int) *operation {
	op := &operation{f: "release", key: "lock-1", input: histories.Int(l.granted[thread])}
	switch {
	case l.granted[thread] == 0:
		l.lastOwner++
		op.f = "acquire"
		op.input = histories.Int(l.lastOwner)
	case l.renews && l.random.IntN(2) == 0:
		op.f = "renew"
	}
	return op
}

func (l *plainLock) execute(op *operation) answer {
	switch {
	case op.f == "acquire" && l.owner == 0:
		l.owner = op.argument()
		l.token += 10
		return answer{outcome: ok, revision: l.token}
	case op.f == "acquire" || l.owner != op.argument():
		return answer{outcome: refused}
	case op.f == "release":
		l.owner = 0
	}
	return done
}

func (l *plainLock) completed(op *operation) {
	l.granted[op.thread] = 0
	if op.outcome == ok && op.f != "release" {
		l.granted[op.thread] = op.argument()
	}
}

func (*plainLock) finalReads() []*operation { return nil }

func judgePlainLock(lease int, hasFencing bool) func(history) truth {
	return func(h history) truth {
		return correctIf(hasOneHolder(h, lease, (*operation).argument) && (!hasFencing || hasRisingTokens(h)))
	}
}
