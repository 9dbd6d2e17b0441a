// Package machines checks that the state machines of a simulated program agree, without knowing what they do.
//
// It catches an Apply that depends on a clock, a random number or the order of a map, a snapshot or a Restore that
// loses state, and a log that gives the nodes different commands. It must not accuse a program whose results and
// snapshots have local fields, such as a time or a cache, nor a store on disk that skips the entries which it has.
//
// The hooks that package libraries adds to a Raft library wrap each state machine in a [Machine]. It records the result
// of every entry, and at some entries the state, which it gets from the application's own snapshot function.
// [Recording.Compare] says what differed when the test has ended, and [Checker] judges that.
//
// The additional snapshots change the course of a test, so nothing is recorded unless its plan asks for it.
//
// # What is set aside
//
// The excuse local-field (control) covers a field of the state that no result or read shows, if it differs between the
// nodes without faults too. A warning and the verdict line name the field. The fields that the system file lists as
// local are not compared at all.
package machines

import (
	"bytes"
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
	decoder   Decoder
	// decodeError is the first error of the decoder.
	decodeError error

	// mu is never held while time passes.
	mu      sync.Mutex
	records []record
	bytes   int
	running map[instance]*Machine
	// firstStates has the first state that any node has taken after an entry.
	firstStates map[position][]byte
	machines    []*Machine
	snapshots   []writtenSnapshot
	// limit says why some states could not be taken.
	limit string

	isLinked  bool
	isLowered bool
	// isAmbiguous is set if it is unknown which machines belong to one Raft group.
	isAmbiguous bool
	// needsRepeat is set after two states have differed, because the snapshot function itself may explain that.
	needsRepeat bool
	repeats     int
}

// writtenSnapshot identifies a snapshot, and has the last entry that it may contain.
type writtenSnapshot struct {
	digest    uint32
	lastIndex uint64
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
	kind    kind
	machine *Machine
	time    time.Time
	index   uint64
	// command is the beginning of the entry's command, and digest covers all of it.
	command []byte
	digest  uint32
	// isRestored is set if the machine has loaded a snapshot before.
	isRestored bool
	// isReplay is set if the store of the machine may have had this entry already.
	isReplay    bool
	data, later []byte
}

const (
	maxBytes        = 128 << 20 // of all records
	recordBytes     = 128       // without its data
	maxStateBytes   = 4 << 20
	maxCommandBytes = 256
	// A state of up to smallState bytes is taken at every sampleEvery-th entry, and a larger one less often.
	sampleEvery = 16
	smallState  = 4 << 10
	maxRepeats  = 96
	// repeatPause lets a clock with whole seconds advance between two snapshots of one state.
	repeatPause = 1100 * time.Millisecond
	// persistPause lets entries be applied before a snapshot is written, as with a slow disk.
	persistPause = 50 * time.Millisecond
)

// current is the recording of the test that runs. A simulator runs one test at a time.
var current *Recording

// Begin begins the recording of a test, in which the libraries take a snapshot after a number of entries. With 0 it
// only notes whether there are state machines. hasBegun reports whether the cluster has formed.
func Begin(threshold uint64, hasBegun func() bool, decoder Decoder) *Recording {
	current = &Recording{threshold: threshold, hasBegun: hasBegun, decoder: decoder}
	if threshold > 0 { // a new map takes a random number, which would change the tests that were saved without it
		current.running = make(map[instance]*Machine)
		current.firstStates = make(map[position][]byte)
	}
	return current
}

// IsLinked reports whether a library with hooks has made a state machine.
func (r *Recording) IsLinked() bool { return r.isLinked }

// IsFull reports whether the recording has ended because of its size, so that later entries were not compared.
func (r *Recording) IsFull() bool { return r.bytes > maxBytes }

// IsLowered reports whether a library has taken snapshots more often than the program asks for.
func (r *Recording) IsLowered() bool { return r.isLowered }

// NoteExternalFiles notes that a snapshot has files besides its stream.
func NoteExternalFiles() {
	if current != nil {
		current.limit = "their snapshots have external files, which are not read"
	}
}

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
	recording   *Recording
	application any
	node        string
	group       uint64
	functions   Functions
	save        func(io.Writer) error // nil: its states are not compared

	// index is the last entry that this process has applied.
	index uint64
	// mayHave is the last entry that the store may contain. It is beyond index while a process replays its log.
	mayHave uint64
	// pending has the entries of the batch that is being applied.
	pending []record

	isRestarted bool
	isRestored  bool
	loaded      []byte // the snapshot that was loaded after that entry
	stateBytes  int
	isSaving    bool // the library is taking a snapshot, and promises not to take two at once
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
	return r.start(&Machine{application: application, node: node, group: group, functions: functions, save: save})
}

// start adds a machine, whose store may have all that the earlier machines of its node had.
func (r *Recording) start(m *Machine) *Machine {
	m.recording = r
	for _, earlier := range r.machines {
		if earlier.node == m.node && earlier.group == m.group {
			m.mayHave = max(m.mayHave, earlier.mayHave)
			m.isRestarted = true
		}
	}
	r.machines = append(r.machines, m)
	return m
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

// WillApply must be called for each entry of a batch before the application gets that, because it may overwrite the
// commands. A batch must have the size of [BatchSize].
func (m *Machine) WillApply(index uint64, command []byte) {
	m.checkRestore()
	m.pending = append(m.pending, record{
		kind: applied, index: index, isReplay: index <= m.mayHave, digest: crc32.ChecksumIEEE(command),
		command: bytes.Clone(command[:min(len(command), maxCommandBytes)]),
	})
	m.mayHave = max(m.mayHave, index)
}

// checkRestore takes the state after a snapshot was loaded. It waits for the next entry, because the application may
// not be ready before.
func (m *Machine) checkRestore() {
	loaded := m.decoded(m.loaded)
	m.loaded = nil
	if loaded == nil {
		return
	}
	if state := m.state(); state != nil {
		m.addIfDifferent(record{kind: restored, data: loaded, later: state})
	}
}

// Applied records the result of the next entry of the batch.
func (m *Machine) Applied(result any) {
	if m.index == 0 {
		m.register()
	}
	entry := m.pending[0]
	m.pending = m.pending[1:]
	m.index = entry.index
	entry.data = render(result)
	m.add(entry)
	number := m.index / sampleEvery
	largestPowerOfTwo := number & -number
	if !entry.isReplay && m.index%sampleEvery == 0 && uint64(m.stateBytes) <= largestPowerOfTwo*smallState {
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
	var repeats, isFirstRepeat bool
	r.locked(func() {
		first, isKnown := r.firstStates[position{m.group, m.index}]
		if !isKnown {
			r.firstStates[position{m.group, m.index}] = state
		}
		repeats = r.repeats < maxRepeats && (r.needsRepeat || isKnown && !bytes.Equal(first, state))
		isFirstRepeat = r.repeats == 0
	})
	m.add(record{kind: sampled, index: m.index, data: state})
	if !repeats {
		return
	}
	attempts := 1
	if isFirstRepeat {
		// This may remain the only repeat, as with a single node, and Go often lists a small map in the same order twice.
		attempts = minReproductions
		time.Sleep(repeatPause)
	}
	if again := m.stateUnlike(state, attempts); again != nil {
		m.add(record{kind: repeated, index: m.index, data: state, later: again})
		r.locked(func() {
			r.repeats++
			r.needsRepeat = false
		})
	}
}

// stateUnlike takes snapshots until one differs from first or the attempts are used up, and returns the last one.
func (m *Machine) stateUnlike(first []byte, attempts int) (again []byte) {
	for range attempts {
		// In virtual time a map keeps its order until the goroutine waits, so the order would seem to be part of the state.
		time.Sleep(time.Nanosecond)
		again = m.state()
		if !bytes.Equal(again, first) {
			break
		}
	}
	return again
}

// state returns a snapshot of the application; nil if there can be none now.
func (m *Machine) state() []byte {
	r := m.recording
	if m.save == nil {
		r.limit = "the program has turned snapshots off, or has a SnapshotStore of its own"
		return nil
	}
	if m.isSaving || m.stateBytes > maxStateBytes || r.bytes > maxBytes || IsStarting() {
		return nil
	}
	var written buffer
	err := m.save(&written)
	m.stateBytes = written.size
	if err != nil {
		r.limit = m.functions.Snapshot + " has failed"
		return nil
	}
	state := written.content()
	if state == nil {
		r.limit = "a snapshot exceeds 4 MiB"
	}
	return m.decoded(state)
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
	later := written.content()
	r := s.machine.recording
	r.snapshots = append(r.snapshots, writtenSnapshot{crc32.ChecksumIEEE(later), s.machine.mayHave})
	if err != nil || s.state == nil || s.machine.index <= s.index {
		return err
	}
	if later := s.machine.decoded(later); later != nil {
		s.machine.addIfDifferent(record{kind: persisted, index: s.index, data: s.state, later: later})
	}
	return nil
}

// Release must be called when the library no longer needs the snapshot.
func (s *Snapshot) Release() { s.machine.isSaving = false }

// Restore calls load, which loads a snapshot from its argument.
func (m *Machine) Restore(source io.Reader, load func(io.Reader) error) error {
	copying := &copyingReader{source: source}
	before := m.mayHave
	for _, other := range m.recording.machines { // the process may be killed before its snapshot is identified
		if other.group == m.group {
			m.mayHave = max(m.mayHave, other.mayHave)
		}
	}
	err := load(copying)
	m.RestoresUnseen()
	if err != nil {
		return err
	}
	_, _ = io.Copy(io.Discard, io.LimitReader(copying, maxStateBytes)) // a decoder may leave the end unread
	m.loaded = copying.read.content()
	m.mayHave = max(before, m.recording.lastIndexIn(m.loaded))
	return nil
}

// lastIndexIn returns the last entry that a snapshot may contain. That is beyond its index if a store on disk has
// written it during a replay, which is harmless if the receiver skips those entries too.
func (r *Recording) lastIndexIn(snapshot []byte) uint64 {
	digest := crc32.ChecksumIEEE(snapshot)
	for _, written := range r.snapshots {
		if written.digest == digest {
			return written.lastIndex
		}
	}
	return 0
}

// RestoresUnseen replaces Restore for a snapshot that only the application may read.
func (m *Machine) RestoresUnseen() {
	m.isRestored = true
	m.loaded = nil
}

func (m *Machine) addIfDifferent(one record) {
	if !bytes.Equal(one.data, one.later) {
		m.add(one)
		m.recording.locked(func() { m.recording.needsRepeat = true })
	}
}

func (m *Machine) add(one record) {
	r := m.recording
	r.locked(func() {
		r.bytes += recordBytes + len(one.data) + len(one.later)
		if r.bytes > maxBytes {
			r.limit = "the test is too long"
			return
		}
		one.machine = m
		one.time = time.Now()
		one.isRestored = m.isRestored
		r.records = append(r.records, one)
	})
}
