package lab

import (
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"reflect"
	"testing"

	"github.com/capsize-raft/capsize/internal/search/subtests"
	"github.com/capsize-raft/capsize/simulation"
)

// Test is [simulation.Test] for a Raft of MIT's course 6.5840, which was called 6.824 before. makeRaft is its function
// Make. The Raft gets the course's own *labrpc.ClientEnd and *Persister, and serves a key-value store of this package,
// which takes snapshots. checker lab runs such a test without a change of the course's go.mod.
//
// The types of the course differ from year to year and cannot be imported here, so they are used by reflection. Test
// fails at once if they lack something.
func Test(t *testing.T, plan simulation.Plan, makeRaft any) {
	t.Helper()
	c, err := courseOf(makeRaft)
	if err != nil {
		if subtests.Command() != "" {
			err = errors.Join(err, subtests.Write(os.Stdout, subtests.Result{Unfit: err.Error()}))
		}
		t.Fatalf("lab: %v", err)
	}
	c.reportsLast = plan.Rules
	gob.Register(command{})
	simulation.Test(t, plan, c.start)
}

// course has the types of a course's tree.
type course struct {
	make                      reflect.Value
	peers, persister, applyCh reflect.Type // the parameters of make
	save                      string       // the method of the persister that saves the state and the snapshot
	reportsLast               bool         // only scripts need the last index, which is costly to find
	hosts                     hosts
}

// courseRaft has the methods that the Raft of every year has.
type courseRaft interface {
	Start(command any) (index, term int, isLeader bool)
	GetState() (term int, isLeader bool)
}

// coursePersister has the methods that the persister of every year has.
type coursePersister interface {
	ReadRaftState() []byte
	ReadSnapshot() []byte
}

const makeSignature = "func Make(peers []*labrpc.ClientEnd, me int, persister *Persister, applyCh chan ApplyMsg)"

// courseOf returns the course of a function Make, or how that differs from what the course has handed out.
func courseOf(makeRaft any) (*course, error) {
	f := reflect.TypeOf(makeRaft)
	if !hasKinds(f, reflect.Func) || f.NumIn() != 4 || f.NumOut() != 1 || f.In(1) != reflect.TypeFor[int]() ||
		!hasKinds(f.In(0), reflect.Slice, reflect.Pointer, reflect.Struct) ||
		!hasKinds(f.In(2), reflect.Pointer, reflect.Struct) || !hasKinds(f.In(3), reflect.Chan, reflect.Struct) {
		return nil, fmt.Errorf("want the course's %s, not a %T", makeSignature, makeRaft)
	}
	c := &course{make: reflect.ValueOf(makeRaft), peers: f.In(0), persister: f.In(2), applyCh: f.In(3)}
	if !f.Out(0).Implements(reflect.TypeFor[courseRaft]()) {
		return nil, fmt.Errorf("%s needs the methods Start(any) (int, int, bool) and GetState() (int, bool)", f.Out(0))
	}
	for _, name := range []string{"SaveStateAndSnapshot", "Save"} { // the first one until 2022
		if method := reflect.Zero(c.persister).MethodByName(name); method.IsValid() &&
			method.Type() == reflect.TypeFor[func(state, snapshot []byte)]() {
			c.save = name
		}
	}
	if c.save == "" || !c.persister.Implements(reflect.TypeFor[coursePersister]()) {
		return nil, fmt.Errorf("%s lacks Save, ReadRaftState or ReadSnapshot: restore the course's persister.go", c.persister)
	}
	if err := checkFields(c.applyCh.Elem(), reflect.TypeFor[appliedCommand]()); err != nil {
		return nil, err
	}
	if err := checkEnd(c.peers.Elem().Elem()); err != nil {
		return nil, fmt.Errorf("%w: restore the course's labrpc.go", err)
	}
	return c, nil
}

// hasKinds reports whether a type has the first kind, its element the second, and so on.
func hasKinds(t reflect.Type, kinds ...reflect.Kind) bool {
	for i, kind := range kinds {
		if i > 0 {
			t = t.Elem()
		}
		if t == nil || t.Kind() != kind {
			return false
		}
	}
	return true
}

// checkFields returns an error unless a struct has all fields of another one.
func checkFields(have, want reflect.Type) error {
	for wanted := range want.Fields() {
		if found, exists := have.FieldByName(wanted.Name); !exists || found.Type != wanted.Type {
			return fmt.Errorf("%s lacks the field %s %s", have, wanted.Name, wanted.Type)
		}
	}
	return nil
}

// checkEnd returns an error unless [connect] can use a type of endpoints.
func checkEnd(end reflect.Type) error {
	requests, exists := end.FieldByName("ch")
	if !exists || !hasKinds(requests.Type, reflect.Chan, reflect.Struct) {
		return fmt.Errorf("%s lacks its channel ch", end)
	}
	request := requests.Type.Elem()
	replies, exists := request.FieldByName("replyCh")
	if !exists || !hasKinds(replies.Type, reflect.Chan, reflect.Struct) {
		return fmt.Errorf("%s lacks its channel replyCh", request)
	}
	return errors.Join(
		checkFields(request, reflect.TypeFor[struct {
			svcMeth string
			args    []byte
		}]()),
		checkFields(replies.Type.Elem(), reflect.TypeFor[struct {
			ok    bool
			reply []byte
		}]()))
}

// field returns a field of an addressable struct, as if it were exported.
func field(of reflect.Value, name string) reflect.Value {
	f := of.FieldByName(name)
	return reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem()
}

// connect lets a labrpc.ClientEnd send its calls to a peer. Such an endpoint passes each encoded call to a channel,
// which the course's own network reads. That network cannot be used, because it would bypass the simulated one.
func connect(end reflect.Value, peer *ClientEnd) {
	requests := field(end, "ch")
	requests.Set(reflect.MakeChan(requests.Type(), 0))
	go func() {
		for received := range requests.Seq() {
			request := reflect.New(received.Type()).Elem()
			request.Set(received)
			go forward(request, peer)
		}
	}()
}

// forward performs the call in a request of labrpc, and passes the reply to its caller.
func forward(request reflect.Value, peer *ClientEnd) {
	answer, arrived := peer.exchange(call{field(request, "svcMeth").String(), field(request, "args").Bytes()})
	replies := field(request, "replyCh")
	reply := reflect.New(replies.Type().Elem()).Elem()
	field(reply, "ok").SetBool(arrived)
	field(reply, "reply").SetBytes(answer)
	replies.Send(reply)
}

// start starts a node.
func (c *course) start(n *simulation.Node) (simulation.Server, error) {
	ends, me := Peers(n)
	peers := reflect.MakeSlice(c.peers, len(ends), len(ends))
	for i, end := range ends {
		peers.Index(i).Set(reflect.New(c.peers.Elem().Elem()))
		connect(peers.Index(i).Elem(), end)
	}
	persister := c.newPersister(n)
	s := newStore(n, c, persister.Interface().(coursePersister))
	applyCh := reflect.MakeChan(reflect.ChanOf(reflect.BothDir, c.applyCh.Elem()), 0)
	made := c.make.Call([]reflect.Value{peers, reflect.ValueOf(me), persister, applyCh})[0]
	if isNil := (made.Kind() == reflect.Pointer || made.Kind() == reflect.Interface) && made.IsNil(); isNil {
		return nil, errors.New("its function Make has returned nil")
	}
	s.raft = made.Interface().(courseRaft)
	go s.applyAll(applyCh)
	Serve(n, s.raft)
	return s, nil
}

// newPersister returns a persister with the content of the node's last one. As in the course's own tests, whatever was
// saved survives a crash.
func (c *course) newPersister(n *simulation.Node) reflect.Value {
	// Only the disk tells whether the node has run before in this seed.
	if disk := NewPersister(n); disk.RaftStateSize() == 0 {
		c.hosts.forget(n.Name)
		disk.Save([]byte("started"), nil)
	}
	persister := reflect.New(c.persister.Elem())
	if last := c.hosts.persisterOf(n.Name); last != nil {
		save := persister.MethodByName(c.save).Interface().(func(state, snapshot []byte))
		save(last.ReadRaftState(), last.ReadSnapshot())
	}
	c.hosts.setPersister(n.Name, persister.Interface().(coursePersister))
	return persister
}

// applyMessage is an ApplyMsg. Those of the years without snapshots have only the first part.
type applyMessage struct {
	appliedCommand
	SnapshotValid               bool
	Snapshot                    []byte
	SnapshotTerm, SnapshotIndex int
}

type appliedCommand struct {
	CommandValid bool
	Command      any
	CommandIndex int
}

func messageOf(applyMsg reflect.Value) (m applyMessage) {
	into := reflect.ValueOf(&m).Elem()
	for _, wanted := range reflect.VisibleFields(into.Type()) {
		if value := applyMsg.FieldByName(wanted.Name); value.IsValid() && value.Type() == wanted.Type {
			into.FieldByIndex(wanted.Index).Set(value)
		}
	}
	return m
}
