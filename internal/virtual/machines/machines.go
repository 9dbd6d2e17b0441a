// Package machines compares the state machines of a simulated program, without knowing what they do.
//
// The hooks that package libraries adds to a Raft library wrap each state machine in a [Machine]. It records the result
// of every entry, and at some entries the state, which it gets from the application's own snapshot function.
// [Recording.Compare] looks for differences when the test has ended.
//
// The additional snapshots change the course of a test, so nothing is recorded unless its plan asks for it.
package machines

import (
	"hash/crc32"
	"io"
	"os"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// Recording has what the state machines of one test have done.
type Recording struct {
	threshold uint64
	hasBegun  func() bool

	mu      sync.Mutex // is never held while time passes
	records []record
	bytes   int
	running map[instance]*Machine
	first   map[position][]byte // the first state that was taken after an entry
	ended   string              // why later calls were not recorded

	isLinked    bool
	isAmbiguous bool // it is unknown which machines belong to one Raft group
	isLowered   bool // a library has lowered its settings for snapshots
	owesRepeat  bool // two states have differed, which the snapshot function itself may explain
	repeats     int
}

type instance struct {
	process any
	group   uint64
}

type position struct{ group, index uint64 }

type kind int

const (
	applied   kind = iota // data is the result
	sampled               // data is the state
	repeated              // data and later are two snapshots of one state
	persisted             // data is the state at the index of a snapshot, and later is what was written for it
	restored              // data is a snapshot, and later is the state after it was loaded
)

type record struct {
	kind        kind
	machine     *Machine
	time        time.Time
	index       uint64
	entry       uint32 // a digest of its command
	isRestored  bool   // the machine has loaded a snapshot before
	data, later []byte
}

const (
	maxBytes      = 128 << 20 // of all records
	recordBytes   = 128       // without its data
	maxStateBytes = 4 << 20
	// A state of up to smallState bytes is taken at every sampleEvery-th entry, and a larger one less often.
	sampleEvery = 16
	smallState  = 4 << 10
	maxRepeats  = 8
	// repeatPause lets a clock with whole seconds advance between two snapshots of one state.
	repeatPause = 1100 * time.Millisecond
	// persistPause lets entries be applied before a snapshot is written, as with a slow disk.
	persistPause = 50 * time.Millisecond
)

// current is the recording of the test that runs. A simulator runs one test at a time.
var current *Recording

// Begin begins the recording of a test, in which the libraries take a snapshot after a number of entries. With 0 it
// only notes whether there are state machines. hasBegun reports whether the cluster has formed.
func Begin(threshold uint64, hasBegun func() bool) *Recording {
	current = &Recording{threshold: threshold, hasBegun: hasBegun}
	if threshold > 0 { // a new map takes a random number, which would change the tests that were saved without it
		current.running = make(map[instance]*Machine)
		current.first = make(map[position][]byte)
	}
	return current
}

// IsLinked reports whether a library with hooks has made a state machine.
func (r *Recording) IsLinked() bool { return r.isLinked }

// locked calls do with the lock, outside of the caller's process, which therefore cannot be killed meanwhile.
func (r *Recording) locked(do func()) {
	defer hooks.Leave().Enter()
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

// Lower returns the number of entries between two snapshots, and the number that a log keeps, for this test.
func Lower(between, kept uint64) (uint64, uint64) {
	r := current
	if r == nil || r.threshold == 0 {
		return between, kept
	}
	r.locked(func() { r.isLowered = true })
	return min(between, r.threshold), min(kept, r.threshold)
}

// IsStarting reports whether snapshots must wait. A cluster that fails while it forms gets no verdict.
func IsStarting() bool { return current != nil && current.threshold > 0 && !current.hasBegun() }

// Functions has the names that the interface of a library gives to the methods of a state machine.
type Functions struct{ Apply, Snapshot, Persist, Restore string }

// Machine is the state machine of one Raft group in one process. Its methods are for the goroutine that applies the
// entries, except for those of a [Snapshot].
type Machine struct {
	recording *Recording
	node      string
	group     uint64
	functions Functions
	save      func(io.Writer) error // nil: its states are not compared

	index      uint64 // of the last entry
	isRestored bool
	loaded     []byte // the snapshot that was loaded after that entry
	stateBytes int
	isSaving   bool // the library is taking a snapshot, and promises not to take two at once
}

// New returns the machine for the value with which an application implements the interface of its library; nil if the
// test compares none. group is 0 if the library has no Raft groups. save takes a snapshot, and may be nil.
func New(application any, group uint64, functions Functions, save func(io.Writer) error) *Machine {
	r := current
	if r == nil || application == nil {
		return nil
	}
	r.isLinked = true // a lock could change the order of the goroutines, and only one of them runs at a time
	if r.threshold == 0 {
		return nil
	}
	receiver := reflect.TypeOf(application)
	if receiver.Kind() == reflect.Pointer {
		receiver = receiver.Elem()
	}
	owner, _, _ := strings.Cut(receiver.Name(), "[") // without the arguments of a generic type
	for _, name := range []*string{&functions.Apply, &functions.Snapshot, &functions.Restore} {
		*name = strings.TrimPrefix(owner+"."+*name, ".")
	}
	node, _ := os.Hostname() // the simulated kernel always answers
	return &Machine{recording: r, node: node, group: group, functions: functions, save: save}
}

// BatchSize returns how many of some entries may be applied at once, because all nodes take their states at the same
// entries. indexOf returns the index of each.
func BatchSize(entries int, indexOf func(int) uint64) int {
	for i := range entries {
		if indexOf(i)%sampleEvery == 0 {
			return i + 1
		}
	}
	return entries
}

// Applies must be called before each entry or batch. It takes the state after a snapshot was loaded, for which the
// application may not have been ready before.
func (m *Machine) Applies() {
	loaded := m.loaded
	m.loaded = nil
	if loaded == nil {
		return
	}
	if state := m.state(); state != nil {
		m.addIfDifferent(record{kind: restored, data: loaded, later: state})
	}
}

// Applied records the result of an entry. If it ends a batch, that must have the size of [BatchSize].
func (m *Machine) Applied(index uint64, command []byte, result any) {
	if m.index == 0 {
		m.register()
	}
	m.index = index
	m.add(record{kind: applied, index: index, entry: crc32.ChecksumIEEE(command), data: render(result)})
	number := index / sampleEvery
	largestPowerOfTwo := number & -number
	if index%sampleEvery == 0 && uint64(m.stateBytes) <= largestPowerOfTwo*smallState {
		m.sample()
	}
}

func (m *Machine) register() {
	r := m.recording
	own := instance{hooks.Current(), m.group}
	r.locked(func() {
		r.isAmbiguous = r.isAmbiguous || m.group == 0 && r.running[own] != nil
		r.running[own] = m
	})
}

// sample records the state. After a difference it takes a second snapshot, which shows the parts that vary although the
// state does not.
func (m *Machine) sample() {
	state := m.state()
	if state == nil {
		return
	}
	r := m.recording
	var repeats, pauses bool
	r.locked(func() {
		first, isKnown := r.first[position{m.group, m.index}]
		if !isKnown {
			r.first[position{m.group, m.index}] = state
		}
		repeats = r.repeats < maxRepeats && (r.owesRepeat || isKnown && !hasSameBytes(first, state))
		pauses = r.repeats == 0
	})
	m.add(record{kind: sampled, index: m.index, data: state})
	if !repeats {
		return
	}
	if pauses {
		time.Sleep(repeatPause)
	}
	if again := m.state(); again != nil {
		m.add(record{kind: repeated, index: m.index, data: state, later: again})
		r.locked(func() {
			r.repeats++
			r.owesRepeat = false
		})
	}
}

// state returns a snapshot of the application; nil if there can be none now.
func (m *Machine) state() []byte {
	if m.save == nil || m.isSaving || m.stateBytes > maxStateBytes || m.recording.ended != "" || IsStarting() {
		return nil
	}
	var state buffer
	err := m.save(&state)
	m.stateBytes = state.size
	if err != nil {
		return nil
	}
	return state.content()
}

// Snapshot is a snapshot that the library is taking.
type Snapshot struct {
	machine *Machine
	index   uint64
	state   []byte
}

// Snapshot must be called before the library asks for a snapshot that it writes while further entries are applied.
func (m *Machine) Snapshot() *Snapshot {
	s := &Snapshot{m, m.index, m.state()}
	m.isSaving = true
	return s
}

// Persist calls write, which writes the snapshot and also copies it.
func (s *Snapshot) Persist(write func(copied io.Writer) error) error {
	time.Sleep(persistPause)
	var written buffer
	err := write(&written)
	if later := written.content(); err == nil && s.state != nil && later != nil && s.machine.index > s.index {
		s.machine.addIfDifferent(record{kind: persisted, index: s.index, data: s.state, later: later})
	}
	return err
}

// Release must be called when the library no longer needs the snapshot.
func (s *Snapshot) Release() { s.machine.isSaving = false }

// Restore calls load, which loads a snapshot from its argument.
func (m *Machine) Restore(source io.Reader, load func(io.Reader) error) error {
	copying := &copyingReader{source: source}
	err := load(copying)
	m.RestoresUnseen()
	if err == nil {
		_, _ = io.Copy(io.Discard, io.LimitReader(copying, maxStateBytes)) // a decoder may leave the end unread
		m.loaded = copying.read.content()
	}
	return err
}

// RestoresUnseen replaces Restore for a snapshot that only the application may read.
func (m *Machine) RestoresUnseen() {
	m.isRestored = true
	m.loaded = nil
}

func (m *Machine) addIfDifferent(one record) {
	if !hasSameBytes(one.data, one.later) {
		m.add(one)
		m.recording.locked(func() { m.recording.owesRepeat = true })
	}
}

func (m *Machine) add(one record) {
	r := m.recording
	r.locked(func() {
		r.bytes += recordBytes + len(one.data) + len(one.later)
		if r.bytes > maxBytes {
			r.ended = "the test is too long"
			return
		}
		one.machine = m
		one.time = time.Now()
		one.isRestored = m.isRestored
		r.records = append(r.records, one)
	})
}
