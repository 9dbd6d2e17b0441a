package jepsen

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/histories/internal/forms"
	"github.com/capsize-raft/capsize/histories/jepsen/edn"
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
}

// noteChange notes what an invocation writes.
func (l *layout) noteChange(f string, value *edn.Value) {
	if f == "cas" && pair(value) {
		value = &value.Items[1]
	} else if f != "write" {
		return
	}
	l.writes, l.records = true, l.records || forms.IsCollection(value)
}

// layoutOf returns what most invocations have.
func layoutOf(ops []op) layout {
	var l layout
	yes, no, keyedReads, plainReads := 0, 0, 0, 0
	for i := range ops {
		if o := &ops[i]; o.Type == histories.Invoke && o.Process >= 0 {
			switch is, decides := hasKey(o); {
			case !decides:
			case is && o.F == "read":
				keyedReads++
			case is:
				yes++
			case o.F == "read":
				plainReads++
			default:
				no++
			}
		}
	}
	// If no read names a key, a pair that is written is a value.
	l.keyed = yes+keyedReads > no+plainReads && (keyedReads > 0 || plainReads == 0)
	versions := 0
	for i := range ops {
		o := &ops[i]
		l.nothing = l.nothing || o.F == "insert"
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
	return l
}

func ofRegister(f string) bool {
	return f == "read" || f == "write" || f == "cas" || f == "read-init"
}

// pair reports whether v is a vector or a list of two.
func pair(v *edn.Value) bool { return v.Sequence() && len(v.Items) == 2 }

// hasKey reports whether the value of an invocation is [key value], and whether the operation can show it.
func hasKey(o *op) (is, decides bool) {
	two := pair(&o.value) && !o.value.Items[0].Sequence() && o.value.Items[0].Kind != edn.Nil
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
	case "read", "read-init", "write", "append", "add", "enqueue", "dequeue", "drain", "acquire", "release":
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
	first := &v.Items[0]
	if !first.Sequence() || len(first.Items) == 0 {
		return false
	}
	step := &first.Items[0]
	return (step.Kind == edn.Keyword || step.Kind == edn.String) &&
		(!ofRegister(f) || slices.Contains([]string{"r", "w", "read", "write", "append"}, step.Text))
}
