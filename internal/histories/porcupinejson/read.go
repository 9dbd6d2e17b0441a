package porcupinejson

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen/edn"
	"github.com/capsize-raft/capsize/internal/histories/reading"
)

// Read reads Porcupine's events or operations, as an array or one after the other. Inputs and outputs can also be those
// of other tests of key-value stores, with fields such as Op, Key and Value, and those of etcd's robustness tests.
func Read(r io.Reader) (events []histories.Event, err error) {
	_, err = Reader{}.Scan(r, func(e *histories.Event) error {
		events = append(events, *e)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return events, nil
}

// Reader has what is known about a history before it is read.
type Reader struct {
	Mapping reading.Mapping // what the user says that names mean
	// AllClients says that no client is missing from a history of etcd, which keeps a file for each.
	AllClients bool
	// Watches has the texts of the files with the watches of such a history, by their names.
	Watches map[string]io.Reader
	// MayBeCut accepts returns without a call, which only the report has then.
	MayBeCut bool
}

// Scan is like [Read], and also reports how it read the history. Operations can be in
// any order, and the whole file decides what their numbers mean, so it keeps 90 bytes of each before it yields the
// first event. Yield must not keep the event.
func (h Reader) Scan(r io.Reader, yield func(*histories.Event) error) (reading.Report, error) {
	f := &file{given: h.Mapping, inputs: make(fields), outputs: make(fields), called: make(map[int64]*operation)}
	f.mayBeCut = h.MayBeCut
	if err := f.read(edn.NewJSONReader(r)); err != nil {
		return reading.Report{}, fmt.Errorf("read Porcupine's events: %w", err)
	}
	if f.etcd && !h.AllClients && !f.hasSeveralClients() {
		return reading.Report{}, errors.New(
			"these are the operations of one client of etcd: name the directory that has those of all clients")
	}
	notes, err := f.readWatches(h.Watches)
	if err != nil {
		return reading.Report{}, err
	}
	m, err := f.interpret()
	if err != nil {
		return reading.Report{}, err
	}
	m.report.Notes = append(m.report.Notes, notes...)
	m.report.Cut = f.cut
	m.report.LacksTimes = f.lacksTimes
	return m.report, f.assemble(m, yield)
}

// file is what was read of a history, before its names have meanings.
type file struct {
	given           reading.Mapping
	inputs, outputs fields
	chunks          [][]operation // which never move, unlike the elements of a growing slice
	count           int
	events          bool                 // it has events, not operations
	etcd            bool                 // it is of etcd's robustness tests
	reportsCreation bool                 // an event of its watches has the field IsCreate
	called          map[int64]*operation // events without a return yet, by Id
	mayBeCut        bool
	cut             reading.Cut
	lacksTimes      bool
	stated          map[*operation][]histories.Micro // the old and the new value, if fields of the response have them

	keyNames  edn.Keys
	keys      table[string]
	requests  table[request]
	responses table[response]
	clients   table[int64] // those whose numbers do not suit a process
	lists     []histories.Value
	outcomes  []byte // of the current response
}

// operation is a call with its return. It has no pointers, so that the garbage collector need not visit it.
type operation struct {
	call, end       int64 // times of an operation, positions of events
	called, ended   time.Duration
	values          [3]int64 // by slot
	revision        int64    // or the version in the response
	process, key    int32
	request, answer int32 // positions in the tables
	kinds           [3]kind
	returned        bool
}

// table numbers the values that many operations share.
type table[T comparable] struct {
	all     []T
	numbers map[T]int32
}

func (t *table[T]) number(v T) int32 {
	n, known := t.numbers[v]
	if !known {
		if t.numbers == nil {
			t.numbers = make(map[T]int32)
		}
		n = int32(len(t.all))
		t.all = append(t.all, v)
		t.numbers[v] = n
	}
	return n
}

const (
	chunkSize = 1 << 10
	maxClient = 1 << 28 // the numbers from it on replace those
)

func (f *file) at(i int) *operation { return &f.chunks[i/chunkSize][i%chunkSize] }

func (f *file) read(source *edn.Reader) error {
	if _, err := source.Enter(); err != nil {
		return err
	}
	var e entry
	for position := 0; ; position++ {
		form, err := source.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if errors.Is(err, edn.ErrNoBeginning) && f.mayBeCut {
			f.cut.Likelihood = reading.CutProven
			f.cut.Evidence = cmp.Or(f.cut.Evidence, "the file ends an array that it has not begun")
			return nil
		}
		if err != nil {
			return err
		}
		e.fill(&form)
		if err := f.element(position, &e); err != nil {
			return fmt.Errorf("line %d: element %d: %w", source.Line(), position, err)
		}
		if len(f.inputs)+len(f.outputs) > reading.MaxNames {
			return reading.ErrTooManyNames
		}
	}
}

// entry has the fields of an event or an operation of Porcupine. Those that are missing are nil.
type entry struct {
	client, kind, value, id, input, output, call, end edn.Value

	others []edn.Value // names and values; they count as fields of the response
}

func (e *entry) fill(form *edn.Value) {
	*e = entry{}
	for i := 0; form.Kind == edn.Map && i < len(form.Items); i += 2 {
		name, value := form.Items[i].Text, &form.Items[i+1]
		if !e.set(name, value) && !e.set(normal(name), value) {
			e.others = append(e.others, form.Items[i:i+2]...)
		}
	}
}

func (e *entry) set(name string, value *edn.Value) (known bool) {
	switch name {
	case "ClientId", "clientid":
		e.client = *value
	case "Kind", "kind":
		e.kind = *value
	case "Value", "value":
		e.value = *value
	case "Id", "id":
		e.id = *value
	case "Input", "input":
		e.input = *value
	case "Output", "output":
		e.output = *value
	case "Call", "call":
		e.call = *value
	case "Return", "return":
		e.end = *value
	case "Metadata": // Porcupine only draws it
	default:
		return false
	}
	return true
}

func (f *file) element(position int, e *entry) error {
	isEvent := e.kind.Kind == edn.Bool
	if position == 0 {
		f.events = isEvent
		f.etcd = isEtcd(&e.input)
	}
	switch {
	case e.client.Kind != edn.Int && e.client.Kind != edn.Nil:
		return fmt.Errorf("ClientId %.100s: want an integer", e.client)
	case isEvent != f.events:
		return errors.New("events and operations in one array")
	case isEvent:
		return f.event(int64(position), e)
	}
	call, hasCall := edn.Time(&e.call)
	end, hasEnd := edn.Time(&e.end)
	switch {
	case !hasCall || !hasEnd:
		return errors.New("want an event with Kind, or an operation with the integers Call and Return")
	case end < call:
		return fmt.Errorf("its Return %d is before Call %d", end, call)
	}
	op := f.add(e.client.Int)
	op.call, op.end = int64(call), int64(end)
	op.returned = true
	if f.etcd {
		return f.ofEtcd(op, &e.input, &e.output)
	}
	if err := f.input(op, &e.input); err != nil {
		return err
	}
	return f.output(op, &e.output, e.others)
}

func (f *file) event(position int64, e *entry) error {
	op := f.called[e.id.Int]
	switch isReturn := e.kind.Int == 1; {
	case isReturn && op == nil && f.mayBeCut:
		if f.cut.Evidence == "" {
			f.cut.Evidence = fmt.Sprintf("the return of Id %d has no call", e.id.Int)
		}
		f.cut.Likelihood = reading.CutProven
		f.cut.Orphans = append(f.cut.Orphans, histories.Event{Process: int(e.client.Int)})
		return nil
	case isReturn && op == nil:
		return fmt.Errorf("a return of Id %d without a call", e.id.Int)
	case isReturn:
		delete(f.called, e.id.Int)
		op.end = position
		op.returned = true
		return f.output(op, &e.value, e.others)
	case op != nil:
		return fmt.Errorf("the Id %d has two calls", e.id.Int)
	}
	op = f.add(e.client.Int)
	op.call = position
	f.called[e.id.Int] = op
	return f.input(op, &e.value)
}

func (f *file) add(client int64) *operation {
	if f.count%chunkSize == 0 {
		f.chunks = append(f.chunks, make([]operation, chunkSize))
	}
	op := f.at(f.count)
	f.count++
	op.process = int32(client)
	if client < 0 || client >= maxClient { // the tests of MIT 6.5840 have the client -1
		op.process = maxClient + f.clients.number(client)
	}
	return op
}

// moment is the call or the return of an operation.
type moment struct {
	at       int64
	position int32
	isReturn int32
}

// moments returns the calls and returns in order. Intervals are closed, so at the same time calls come first.
func (f *file) moments(m *meanings) []moment {
	all := make([]moment, 0, 2*f.count)
	for i := range f.count {
		if op := f.at(i); m.functions[op.request] != reading.Ignore {
			all = append(all, moment{op.call, int32(i), 0})
			if op.returned {
				all = append(all, moment{op.end, int32(i), 1})
			}
		}
	}
	slices.SortFunc(all, func(a, b moment) int {
		return cmp.Or(cmp.Compare(a.at, b.at), int(cmp.Or(a.isReturn-b.isReturn, a.position-b.position)))
	})
	return all
}

// assemble yields the history. A client that calls before its last call has returned, or after an indeterminate one,
// continues as another process. The completions of indeterminate operations come last.
func (f *file) assemble(m *meanings, yield func(*histories.Event) error) error {
	processes := make(map[int32]int32) // by client, if they differ
	busy := make(map[int32]bool)       // processes that cannot be used now
	fresh := int32(0)                  // no client has this number or a higher one
	for i := range f.count {
		fresh = max(fresh, f.at(i).process+1)
	}
	var indeterminate []*operation
	var e histories.Event
	var index int
	var last time.Duration
	next := func(op *operation) error {
		last = max(last, e.Time)
		e.Index = index
		e.Time = last
		e.Process = int(op.process)
		index++
		if edn.Addition(f.given.Operations[f.requests.all[op.request].name]) != "" {
			edn.Negate(&e)
		}
		return yield(&e)
	}
	for _, at := range f.moments(m) {
		op := f.at(int(at.position))
		if at.isReturn == 0 {
			client := op.process
			if other, has := processes[client]; has {
				op.process = other
			}
			if busy[op.process] {
				op.process = fresh
				processes[client] = fresh
				fresh++
			}
			busy[op.process] = true
			m.invocation(op, &e)
		} else {
			m.completion(op, &e)
			if e.Type == histories.Info {
				indeterminate = append(indeterminate, op)
				continue
			}
			delete(busy, op.process)
		}
		if err := next(op); err != nil {
			return err
		}
	}
	for _, op := range indeterminate {
		m.completion(op, &e)
		if err := next(op); err != nil {
			return err
		}
	}
	return nil
}
