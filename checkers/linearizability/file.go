package linearizability

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// CheckFile checks the history in a file as [Checker.Check] checks that of run, which it ignores. It is
// for histories that do not fit into memory: for registers, the first pass keeps 40 bytes per operation.
// That decides the keys that are linearizable. The second pass loads the others to explain them: until shortly after
// the violation if their values are unique, and otherwise completely. Histories of other objects are loaded completely.
// The checker's limits apply to each pass.
//
// The error says why the file could not be read to its end.
func (c *Checker) CheckFile(ctx context.Context, run *checkers.Run, path string) (checkers.Result, error) {
	if c.Object != Register {
		return c.checkPart(ctx, run, path, func(*histories.Event) bool { return true })
	}
	keys, err := c.gather(ctx, path)
	if err != nil {
		return checkers.Result{}, err
	}
	evidence := &checkers.LinearizabilityEvidence{Methods: make(map[string]int)}
	for _, k := range keys {
		evidence.Failed += k.failed
	}
	keys = slices.DeleteFunc(keys, func(k *fileKey) bool { return k.counted == 0 }) // All their operations have failed.
	evidence.Keys = len(keys)
	open := make(map[string]*window)
	informative := 0
	budget := newBudget(ctx, c.Limits)
	bySize := func(a, b *fileKey) int { return cmp.Compare(a.counted, b.counted) }
	for _, k := range slices.SortedStableFunc(slices.Values(keys), bySize) {
		evidence.Operations += k.counted
		informative += k.informative
		until, d := k.undecided(ctx), decision{outcome: search.Linearizable, method: ByValues}
		if until >= 0 {
			d.outcome = search.Illegal
		}
		if until == math.MaxInt && !k.incomplete && !c.promisesLess() { // values repeat
			slices.SortFunc(k.ops, func(a, b registers.Op) int { return cmp.Compare(a.Call, b.Call) })
			d = decideRegister(budget, k.ops, make([]int, len(k.ops)))
		}
		switch k.ops = nil; d.outcome {
		case search.Linearizable:
			evidence.Methods[string(d.method)]++
			k.isAccepted = true
		case search.Unknown:
			evidence.Undecided = append(evidence.Undecided,
				checkers.Undecided{Key: k.name, Operations: k.counted, Reason: d.reason})
		default:
			open[k.name] = &window{until: until}
		}
	}
	budget.close()
	if len(open) > 0 && c.promisesLess() { // a weaker model needs all keys
		return c.checkPart(ctx, run, path, func(*histories.Event) bool { return true })
	}
	confirmed, err := c.confirmFile(ctx, path, keys)
	if err != nil {
		return checkers.Result{}, err
	}
	if len(open) == 0 {
		return confirmed.addTo(result(evidence, informative)), nil
	}
	part, err := c.checkPart(ctx, run, path, func(e *histories.Event) bool {
		return e.Process < 0 || open[e.Key].includes(e)
	})
	if err != nil {
		return checkers.Result{}, err
	}
	if part.Defect != "" {
		return part, nil
	}
	found := checkers.Find[*checkers.LinearizabilityEvidence](part)
	for method, keys := range found.Methods {
		evidence.Methods[method] += keys
	}
	evidence.Undecided, evidence.Violations = append(evidence.Undecided, found.Undecided...), found.Violations
	confirmed.keys += found.Confirmed
	confirmed.beginnings += found.ConfirmedBeginnings
	// The loaded part of a violated key is not enough for weaker models, so they are not decided.
	return confirmed.addTo(result(evidence, informative)), nil
}

// undecided returns the event up to which a key must be loaded, or -1 if it is decided.
func (k *fileKey) undecided(ctx context.Context) int {
	if k.incomplete || ctx.Err() != nil {
		return math.MaxInt
	}
	verdict := checkValues(k.ops)
	switch {
	case verdict.Outcome == registers.Linearizable:
		return -1
	case verdict.Outcome != registers.Violation || verdict.Reason == registers.Unreplaced:
		return math.MaxInt
	}
	// The core alone is a violation, so the violation is complete with the core's last event.
	until := 0
	for _, i := range verdict.Core {
		if op := &k.ops[i]; op.Return == registers.Never {
			until = max(until, int(op.Call))
		} else {
			until = max(until, int(op.Return))
		}
	}
	return until
}

// window selects the events of a key up to one, and some more that show what followed.
type window struct{ until, after int }

const maxEventsAfter = 1000

func (w *window) includes(e *histories.Event) bool {
	if w == nil {
		return false
	}
	if e.Index > w.until {
		w.after++
	}
	return w.after <= maxEventsAfter
}

// checkPart loads and checks a part of a history.
func (c *Checker) checkPart(
	ctx context.Context, run *checkers.Run, path string, part func(e *histories.Event) bool,
) (checkers.Result, error) {
	only := *run
	only.History = nil
	err := scan(ctx, path, func(_ *histories.Scanner, e *histories.Event) {
		if part(e) {
			only.History = append(only.History, *e)
		}
	})
	if err != nil {
		return checkers.Result{}, err
	}
	return c.Check(ctx, &only), nil
}

// scan reads a file event by event.
func scan(ctx context.Context, path string, each func(s *histories.Scanner, e *histories.Event)) error {
	const interval = 1 << 16 // events between two checks of the context
	s, err := histories.Scan(path)
	if err != nil {
		return err
	}
	defer func() { _ = s.Close() }() // only read
	for s.Next() {
		e := s.Event()
		if e.Index%interval == 0 && ctx.Err() != nil {
			return fmt.Errorf("read history %s: interrupted at event %d: %w", path, e.Index, context.Cause(ctx))
		}
		each(s, e)
	}
	return s.Err()
}

// fileKey is what CheckFile keeps of a key.
type fileKey struct {
	name        string
	ops         []registers.Op // in order of completion
	counted     int            // operations that a linearization contains
	informative int            // those of them whose results could be wrong
	failed      int            // the operations that no linearization contains
	highest     int64          // revision of the operations that have ended
	incomplete  bool           // ops is not enough to decide the key

	// The remaining fields are for the second check, by Porcupine.
	position   int               // This many keys appear earlier in the file.
	isAccepted bool              // The first pass has found the key linearizable.
	events     []histories.Event // They are nil unless the key is in the sample, or in the loaded part.
	kept       int               // The events begin this many operations.
	isCut      bool              // The key has further operations.
}

// openOperation is an operation without a completion.
type openOperation struct {
	invoke  histories.Event
	key     *fileKey
	highest int64 // the lowest revision that it may return
}

// gatherer pairs the events of registers into operations and keeps no events.
type gatherer struct {
	scanner *histories.Scanner
	byName  map[string]*fileKey
	keys    []*fileKey
	open    map[int]*openOperation // by process
	free    []*openOperation
	total   int // operations with a completion
	sample  fileSample
}

// gather reads a file and returns its keys in the order in which they appear.
func (c *Checker) gather(ctx context.Context, path string) ([]*fileKey, error) {
	g := &gatherer{byName: make(map[string]*fileKey), open: make(map[int]*openOperation)}
	g.sample = fileSample{scope: c.newConfirmation().scope, stride: 1}
	err := scan(ctx, path, func(s *histories.Scanner, e *histories.Event) {
		g.scanner = s
		switch {
		case e.Process < 0 || !c.judges(e.Key):
		case e.Type == histories.Invoke:
			g.begin(e)
		default:
			e.Refused = e.Refused && !c.Object.ignoresRefusal(e.F)
			g.end(e)
		}
	})
	if err != nil {
		return nil, err
	}
	for _, u := range g.open {
		op := histories.Operations([]histories.Event{u.invoke})[0] // without a completion
		g.add(u, &op)
	}
	return g.keys, nil
}

func (g *gatherer) begin(e *histories.Event) {
	k := g.byName[e.Key]
	if k == nil {
		k = &fileKey{name: e.Key, position: len(g.keys)}
		g.byName[e.Key] = k
		g.keys = append(g.keys, k)
	}
	g.sample.add(k, e)
	var u *openOperation
	if n := len(g.free); n > 0 {
		u, g.free = g.free[n-1], g.free[:n-1]
	} else {
		u = new(openOperation)
	}
	u.invoke, u.key, u.highest = *e, k, k.highest
	g.open[e.Process] = u
}

func (g *gatherer) end(e *histories.Event) {
	u := g.open[e.Process]
	if u == nil {
		return
	}
	delete(g.open, e.Process)
	g.sample.add(u.key, e)
	op := histories.OperationOf(u.invoke, *e)
	g.total++
	g.add(u, &op)
	g.free = append(g.free, u)
}

// add keeps the part of an operation that the decision needs.
func (g *gatherer) add(u *openOperation, op *histories.Operation) {
	k := u.key
	if !inOrder(*op) {
		k.failed++
		return
	}
	k.counted++
	k.informative += informative(op)
	if op.Revision > 0 && op.Type != histories.Info {
		k.incomplete = k.incomplete || impossibleRevision(op, u.highest)
		k.highest = max(k.highest, op.Revision)
	}
	o, ok := registerOp(op)
	if k.incomplete = k.incomplete || !ok; k.incomplete {
		k.ops = nil
		return
	}
	if len(k.ops) == cap(k.ops) {
		k.ops = append(make([]registers.Op, 0, len(k.ops)+g.room(k)), k.ops...) // slices.Grow would touch the unused memory
	}
	k.ops = append(k.ops, o)
}

// room returns for how many more operations of a key to allocate memory: an estimate of those that
// follow, once the file shows enough. If a long list grew step by step, it would be in memory twice
// while it is copied.
func (g *gatherer) room(k *fileKey) int {
	const minForEstimate = 1024
	have := len(k.ops)
	if have < minForEstimate {
		return max(8, have)
	}
	follow := float64(g.scanner.Left()) / 2 * float64(have) / float64(g.total)
	return max(have/8, int(follow*1.02))
}
