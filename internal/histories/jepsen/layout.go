package jepsen

import (
	"iter"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
)

// layout is what the values of a history are.
type layout struct {
	// keyed: values are [key value], as jepsen.independent has them. An invocation shows it: without keys, a read has no
	// value yet, and other operations have one value, or two for a compare-and-swap.
	keyed bool
	// versioned: a value is [version value], as in the registers of Jepsen's test of etcd. An invocation shows it, which
	// has no version yet.
	versioned bool
	// nothing: nil is written, or expected by a compare-and-swap, so it is a value like others.
	nothing bool
	// zero: registers begin with 0, as in jepsen.tests.causal.
	zero bool
	// writes: there are registers, so a map that a read returns is not the balances of a bank.
	writes bool
	// records: a map or a vector is written, so one that a read returns is the value of a register, not a set.
	records bool
	// grows: there are counters, sets, lists or queues, and no transfers, so such a map is no balances either.
	grows bool
}

// noteChange notes what an invocation writes.
func (l *layout) noteChange(f string, value *edn.Value) {
	if f == "cas" && pair(value) {
		value = &value.Items[1]
	} else if f != "write" {
		return
	}
	l.writes, l.records = true, l.records || edn.IsCollection(value)
}

// layoutOf returns what most invocations have.
func layoutOf(ops iter.Seq[*op]) layout {
	l := layout{keyed: haveKeys(ops)}
	versions, transfers := 0, false
	for o := range ops {
		l.nothing = l.nothing || o.F == "insert"
		l.grows = l.grows || slices.Contains([]string{"add", "add-and-get", "append", "enqueue", "broadcast"}, o.F)
		transfers = transfers || o.F == "transfer"
		if o.Type != histories.Invoke || o.Process < 0 || !ofRegister(o.F) || transaction(o.F, &o.value) {
			continue
		}
		value := &o.value
		if l.keyed && pair(value) {
			value = &value.Items[1]
		}
		if pair(value) && value.Items[0].Kind == edn.Nil && (o.F != "cas" || pair(&value.Items[1])) {
			versions++
			value = &value.Items[1]
		} else if value.Kind != edn.Nil {
			versions--
		}
		l.noteChange(o.F, value)
		l.zero = l.zero || o.F == "read-init"
		l.nothing = l.nothing || o.F == "write" && value.Kind == edn.Nil || o.F == "cas" &&
			pair(value) && value.Items[0].Kind == edn.Nil
	}
	l.versioned = versions > 0
	l.grows = l.grows && !transfers
	return l
}

// haveKeys reports whether most invocations have a key. If no read names a key, a pair that is written is a value. A
// pair that begins with a vector is also a common value, so it has a key only if the reads say so.
func haveKeys(ops iter.Seq[*op]) bool {
	var yes, no, compound, keyedReads, plainReads int
	for o := range ops {
		if o.Type != histories.Invoke || o.Process < 0 {
			continue
		}
		is, decides := hasKey(o)
		switch {
		case !decides:
		case is && (o.F == "read" || asksForKey(&o.value)):
			keyedReads++
		case is && hasCompoundKey(&o.value) && !transaction(o.F, &o.value.Items[1]):
			compound++
		case is:
			yes++
		case o.F == "read":
			plainReads++
		default:
			no++
		}
	}
	if keyedReads > 0 {
		return yes+compound+keyedReads > no+plainReads
	}
	return yes > no+compound && plainReads == 0
}

// hasCompoundKey reports whether v is a pair that begins with a vector, such as [[:table 2] 5].
func hasCompoundKey(v *edn.Value) bool { return pair(v) && v.Items[0].Sequence() }

// asksForKey reports whether v is a compound key without a value, as in the invocation of a read or a dequeue.
func asksForKey(v *edn.Value) bool {
	if !hasCompoundKey(v) {
		return false
	}
	value := &v.Items[1]
	return value.Kind == edn.Nil || pair(value) && value.Items[0].Kind == edn.Nil && value.Items[1].Kind == edn.Nil
}

func ofRegister(f string) bool {
	return f == "read" || f == "write" || f == "cas" || f == "read-init"
}

// pair reports whether v is a vector or a list of two.
func pair(v *edn.Value) bool { return v.Sequence() && len(v.Items) == 2 }

// hasKey reports whether the value of an invocation is [key value], and whether the operation can show it.
func hasKey(o *op) (is, decides bool) {
	two := pair(&o.value) && o.value.Items[0].Kind != edn.Nil
	switch {
	case two && transaction(o.F, &o.value.Items[1]):
		return true, true
	case transaction(o.F, &o.value):
		return false, false
	}
	if o.Key != "" {
		return false, false
	}
	switch o.F {
	case "read", "read-init", "write", "append", "add", "add-and-get", "enqueue", "dequeue", "drain", "acquire",
		"release":
		return two, true
	case "delete": // its value may also be the key alone
		return o.value.Kind != edn.Nil, true
	case "transfer":
		return two && (o.value.Items[1].Kind == edn.Map || o.value.Items[1].Sequence()), true
	case "cas", "insert":
		return two && o.value.Items[1].Sequence(), true
	}
	return false, false
}

// transaction reports whether the value of an operation is a list of micro-operations, [f key value] or [f key]. A
// register may hold a list of lists, too, so in an operation of registers the first f must be a known one.
func transaction(f string, v *edn.Value) bool {
	if !v.Sequence() || len(v.Items) == 0 {
		return false
	}
	name, is := microName(&v.Items[0])
	if !is || ofRegister(f) && !slices.Contains([]string{"r", "w", "read", "write", "append"}, name) {
		return false
	}
	if !pair(v) {
		return true
	}
	if _, is := microName(&v.Items[1]); is {
		return true
	}
	// The first of the two is a key such as [:table 2], unless this can only be a transaction with a wrong step.
	return (f == checkTxn || f == "") && !transaction(f, &v.Items[1])
}

// microName returns the f of a value that looks like a micro-operation.
func microName(v *edn.Value) (name string, is bool) {
	if !v.Sequence() || len(v.Items) == 0 {
		return "", false
	}
	f := &v.Items[0]
	return f.Text, f.Kind == edn.Keyword || f.Kind == edn.String
}
