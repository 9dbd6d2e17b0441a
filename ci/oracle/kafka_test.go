package oracle

import (
	"math/rand/v2"
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// broker is the system of the workload kafka. A process ends after a poll, because a later poll would have to continue
// from the changed answer.
type broker struct {
	random      *rand.Rand
	logs        contents
	committed   contents
	lastMessage int64
}

func brokers(random *rand.Rand) system { return &broker{random: random} }

func (b *broker) next(int) *operation {
	step := histories.Micro{F: pick(b.random, "send", "send", "send", "poll", "poll", "commit", "assign")}
	step.Key = pick(b.random, "1", "1", "2")
	switch step.F {
	case "send":
		b.lastMessage++
		step.Value = histories.Int(b.lastMessage)
	case "poll", "commit":
		step.Value = histories.Int(b.random.Int64N(int64(len(b.logs[step.Key]) + 1)))
	}
	return &operation{f: step.F, input: histories.Micros(step), endsProcess: step.F == "poll"}
}

func (b *broker) execute(op *operation) answer {
	var results []histories.Micro
	for _, step := range steps(op.input) {
		log := b.logs[step.Key]
		switch op.f {
		case "send":
			b.logs = b.logs.with(step.Key, append(slices.Clone(log), number(step.Value))...)
			step.Value = histories.Ints(int64(len(log)), number(step.Value))
			results = append(results, step)
		case "poll":
			for offset := number(step.Value); offset < int64(len(log)); offset++ {
				results = append(results, histories.Micro{F: op.f, Key: step.Key, Value: histories.Ints(offset, log[offset])})
			}
		case "commit":
			b.committed = b.committed.with(step.Key, number(step.Value))
			return done
		default:
			if step.Value = b.committed.first(step.Key); !step.Value.IsNil() {
				results = append(results, step)
			}
		}
	}
	return result(histories.Micros(results...))
}

func (*broker) finalReads() []*operation {
	fromStart := func(key string) histories.Micro { return histories.Micro{F: "poll", Key: key, Value: histories.Int(0)} }
	both := histories.Micros(fromStart("1"), fromStart("2"))
	return []*operation{{f: "poll", input: both}}
}

// record is a message at its place in a log, according to the answer of an operation.
type record struct {
	key             string
	offset, message int64
	op              *operation
}

func recordsOf(h history) (all []record) {
	for _, op := range h.acknowledged("send", "poll") {
		for _, step := range steps(op.value) {
			all = append(all, record{step.Key, elements(step.Value)[0], elements(step.Value)[1], op})
		}
	}
	return all
}

// isKafkaAnswer reports whether an adapter can report a value. It names only offsets, and for a poll their messages.
func isKafkaAnswer(op *operation) bool {
	asked, got := steps(op.input), steps(op.value)
	if op.f == "commit" {
		return true
	}
	return (op.f != "send" || len(got) == 1) && !slices.ContainsFunc(got, func(step histories.Micro) bool {
		pair := elements(step.Value)
		switch op.f {
		case "send":
			return step.F != op.f || step.Key != asked[0].Key || len(pair) != 2 || pair[1] != number(asked[0].Value)
		case "poll":
			return step.F != op.f || len(pair) != 2
		}
		return step.F != op.f
	})
}

func judgeKafka(h history) truth {
	all := recordsOf(h)
	for i, a := range all {
		if !wasSent(h, a) || isLost(all, a) {
			return violation
		}
		for _, b := range all[i+1:] {
			isOrdered := a.op == b.op || a.op.f == "send" && b.op.f == "send" && inEachProcess(a.op, b.op)
			if a.key == b.key && ((a.offset == b.offset) != (a.message == b.message) || isOrdered && a.offset >= b.offset) {
				return violation
			}
		}
	}
	for _, poll := range h.acknowledged("poll") {
		for _, asked := range steps(poll.input) {
			if !isCompletePoll(all, poll, asked.Key, number(asked.Value)) {
				return violation
			}
		}
	}
	return correct
}

// isLost reports whether no poll has returned a message, although one has returned a later message of its log.
func isLost(all []record, r record) bool {
	isPolled := func(wanted func(offset int64) bool) bool {
		return slices.ContainsFunc(all, func(p record) bool { return p.op.f == "poll" && p.key == r.key && wanted(p.offset) })
	}
	return !isPolled(func(at int64) bool { return at == r.offset }) &&
		isPolled(func(at int64) bool { return at > r.offset })
}

func wasSent(h history, r record) bool {
	sent := histories.Micros(histories.Micro{F: "send", Key: r.key, Value: histories.Int(r.message)})
	return slices.ContainsFunc(h, func(op *operation) bool {
		return op.input.Equal(sent) && op.mayTakeEffect() && !r.op.precedes(op)
	})
}

// isCompletePoll reports whether a poll has the messages of a log from an offset on. It may stop early, and may begin
// after old messages that a client has polled.
func isCompletePoll(all []record, poll *operation, key string, from int64) bool {
	var got []int64
	for _, r := range all {
		if r.op == poll && r.key == key {
			got = append(got, r.offset)
		}
	}
	if len(got) == 0 {
		return true
	}
	return got[0] >= from && !slices.ContainsFunc(all, func(r record) bool {
		isSkipped := r.key == key && r.offset >= from && r.offset < got[len(got)-1] && !slices.Contains(got, r.offset)
		mayBeDropped := r.offset < got[0] && slices.ContainsFunc(all, func(polled record) bool {
			return polled.op.f == "poll" && polled.key == key && polled.offset == r.offset && !poll.precedes(polled.op)
		})
		return isSkipped && !mayBeDropped
	})
}
