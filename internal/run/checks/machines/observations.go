package machines

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// Observation is something that a comparison has seen. Only [Checker] decides whether it is a violation.
type Observation struct {
	// Key is one of the keys of an evidence.MachinesEvent.
	Key    string
	Time   time.Time
	Text   string
	LookAt string
	// Fields has the fields that differ in this way.
	Fields []string
}

// observations keeps one example for each key, and the names of the further fields that differ in that way. A harmless
// field that differs first would otherwise hide a bug.
type observations struct {
	all    []Observation
	fields map[string][]string
}

func (o *observations) find(key string) *Observation {
	at := slices.IndexFunc(o.all, func(one Observation) bool { return one.Key == key })
	if at < 0 {
		return nil
	}
	return &o.all[at]
}

// isFirst adds the field of a difference to a key, and reports whether the key still needs its example.
func (o *observations) isFirst(key string, d difference) bool {
	const mostFields, mostCharacters = 8, 60
	if o.fields == nil {
		o.fields = make(map[string][]string)
	}
	field := words.SafeLine(secrets.Hide(d.field()), mostCharacters)
	if len(o.fields[key]) < mostFields && !slices.Contains(o.fields[key], field) && !d.isOfBytes() {
		o.fields[key] = append(o.fields[key], field)
	}
	return o.find(key) == nil
}

func (o *observations) note(key string, at *record, lookAt, format string, args ...any) {
	if o.find(key) == nil {
		o.all = append(o.all, Observation{Key: key, Time: at.time, Text: fmt.Sprintf(format, args...), LookAt: lookAt})
	}
}

func (o *observations) noteLimit(at *record, reason string) {
	o.note(evidence.StatesUncompared, at, "", "the states of the state machines could not be fully compared, because %s",
		reason)
}

func (o *observations) list() []Observation {
	return lists.Map(o.all, func(one Observation) Observation {
		one.Fields = o.fields[one.Key]
		if len(one.Fields) > 1 {
			one.Text += "; other differences: " + strings.Join(one.Fields[1:], ", ")
		}
		return one
	})
}

// noteDifference notes that two results or two states differ.
func (c *comparison) noteDifference(key string, d difference, a, b *record) {
	if !a.isRestored && !b.isRestored {
		c.differsUnrestored[a.kind][d.field()] = true
	}
	if !a.machine.isRestarted && !b.machine.isRestarted {
		c.differsUnreplayed[d.field()] = true
	}
	if c.isFirst(key, d) {
		c.note(key, b, c.lookAt(d, a, b), "%s", describeRecords(d, a, b))
	}
}

func describeRecords(d difference, a, b *record) string {
	if a.kind == sampled {
		return fmt.Sprintf("after entry %d the state differs: %s", a.index, d.between(a, b))
	}
	return fmt.Sprintf("%s returned different results for entry %d: %s", a.machine.functions.Apply, a.index,
		d.between(a, b))
}

// lookAt names the functions that can explain a difference. A restart or a snapshot is named only if the field has
// never differed without one.
func (c *comparison) lookAt(d difference, a, b *record) string {
	f := a.machine.functions
	switch {
	case d.isOfBytes() && c.differsUnrestored[a.kind][d.field()]:
		return fmt.Sprintf("whether %s has stored these bytes, or %s only writes them in another way", f.Apply, f.Persist)
	case !c.differsUnrestored[a.kind][d.field()] && (a.isRestored || b.isRestored):
		return fmt.Sprintf("%s, which must cover all that %s depends on, because the nodes agreed until one had loaded a "+
			"snapshot", f.ofSnapshots(), f.Apply)
	case !c.differsUnreplayed[d.field()]:
		return f.Apply + ", which gets old entries again after a restart, and must then reach the same state"
	}
	return f.Apply + ", which must depend on no clock, random number, order of a map or state outside of the log"
}

// ofSnapshots lists the functions that write and load a snapshot.
func (f Functions) ofSnapshots() string {
	if strings.HasSuffix(f.Snapshot, f.Persist) {
		return f.Snapshot + " and " + f.Restore
	}
	return lists.And([]string{f.Snapshot, f.Persist, f.Restore})
}
