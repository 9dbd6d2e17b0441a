package replica

import (
	"errors"
	"slices"
	"strconv"
	"testing"

	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/raftnode/raft"
)

// trio is three nodes with several groups, whose disks and links take no time.
type trio struct {
	t       testing.TB
	nodes   []*Groups
	cut     uint64 // the node that is cut off
	packets []Packet
	replies []Reply
}

func newTrio(t testing.TB, groups int) *trio {
	c := &trio{t: t}
	members := []Member{{ID: 1, Name: "n1"}, {ID: 2, Name: "n2"}, {ID: 3, Name: "n3"}}
	for _, m := range members {
		replicas := make([]*Replica, groups)
		for i := range replicas {
			var err error
			replicas[i], err = New(Config{ID: m.ID, Members: members, Incarnation: 1, ElectionTick: electionTick,
				HeartbeatTick: 2, Seed: uint64(i), Storage: raft.NewMemoryStorage()})
			if err != nil {
				t.Fatal(err)
			}
		}
		c.nodes = append(c.nodes, NewGroups(replicas))
	}
	return c
}

// settle processes the output of all nodes until there is none.
func (c *trio) settle() {
	for busy := true; busy; {
		busy = false
		for i, node := range c.nodes {
			for node.HasOutput() {
				out := node.Output()
				c.replies = append(c.replies, out.Replies...)
				for _, w := range out.Writes {
					node.Persisted(w.Number)
				}
				node.Recycle(out)
			}
			err := node.Err()
			for _, p := range node.Packets() {
				c.packets = append(c.packets, p)
				if from := uint64(i) + 1; c.cut != from && c.cut != p.To {
					busy, err = true, errors.Join(err, c.nodes[p.To-1].Receive(from, p.Data))
				}
			}
			if err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

func (c *trio) wait(elections int) {
	for range elections * electionTick {
		for _, node := range c.nodes {
			node.Tick()
		}
		c.settle()
	}
}

// count returns for each node how many of its groups have a property.
func (c *trio) count(has func(Status) bool) (counts []int) {
	for _, node := range c.nodes {
		n := 0
		for group := range node.Len() {
			if has(node.Status(group)) {
				n++
			}
		}
		counts = append(counts, n)
	}
	return counts
}

func leads(s Status) bool  { return s.Role == raft.Leader }
func sleeps(s Status) bool { return s.Asleep }

func (c *trio) want(what string, has func(Status) bool, want ...int) {
	c.t.Helper()
	if got := c.count(has); !slices.Equal(got, want) {
		c.t.Fatalf("%s %v groups, want %v", what, got, want)
	}
}

func (c *trio) ask(node int, q Request) Reply {
	c.t.Helper()
	c.replies, q.Ticks = nil, electionTick
	c.nodes[node].Request(q)
	if c.settle(); len(c.replies) == 0 {
		c.wait(1)
	}
	if len(c.replies) != 1 {
		c.t.Fatalf("replies to %+v: %+v", q, c.replies)
	}
	return c.replies[0]
}

func TestIdleGroupsSpreadAndSleepAndNeedNoMorePackets(t *testing.T) {
	for _, groups := range []int{3, 300} {
		c := newTrio(t, groups)
		c.wait(12)
		c.want("the nodes lead", leads, groups/3, groups/3, groups/3)
		c.want("asleep are", sleeps, groups, groups, groups)
		c.packets = nil
		c.wait(1)
		if want := 6 * electionTick / 2; len(c.packets) != want || len(c.packets[0].Data) > 3+groups/8 {
			t.Errorf("%d groups: %d packets of %d bytes, want %d beats", groups, len(c.packets), len(c.packets[0].Data), want)
		}
	}
}

func TestSleepingGroupsReplaceALeaderAndCatchUpWhenItReturns(t *testing.T) {
	c := newTrio(t, 30)
	c.wait(12)
	c.cut = 1
	c.wait(8)
	if led := c.count(leads); led[0] != 0 || led[1]+led[2] != 30 {
		t.Fatalf("without n1 the nodes lead %v groups", led)
	}
	for i := range 100 {
		put := kv.Command{Op: kv.Put, Key: strconv.Itoa(i), Value: "v"}
		if reply := c.ask(1+i%2, Request{Command: put}); reply.Outcome != Done {
			t.Fatalf("put %d: %+v", i, reply)
		}
	}
	c.wait(2)
	c.want("asleep are", sleeps, 0, 30, 30)
	c.cut = 0
	c.wait(2)
	for i := range 100 {
		get := kv.Command{Op: kv.Get, Key: strconv.Itoa(i)}
		if reply := c.ask(0, Request{Kind: ReadStale, Command: get}); !reply.Result.Present {
			t.Fatalf("n1 lacks key %d: %+v", i, reply)
		}
	}
	c.wait(10)
	c.want("the nodes lead", leads, 10, 10, 10)
	c.want("asleep are", sleeps, 30, 30, 30)
}

func TestOnlyTheNodeOfTheClientLearnsOfACommitAtOnce(t *testing.T) {
	c := newTrio(t, 3)
	c.wait(12)
	leader := kv.GroupOf("x", 3)
	asked, other := (leader+1)%3, (leader+2)%3
	c.packets = nil
	c.nodes[asked].Request(Request{Command: kv.Command{Op: kv.Put, Key: "x"}, Ticks: 10})
	c.settle()
	if len(c.replies) != 1 || len(c.packets) != 6 {
		t.Errorf("%d replies after %d packets, want a proposal, two appends, their acknowledgements and a commit",
			len(c.replies), len(c.packets))
	}
	c.replies = nil
	c.nodes[other].Request(Request{Kind: Read, Command: kv.Command{Op: kv.Get, Key: "x"}, Ticks: 10})
	if c.settle(); len(c.replies) != 1 || !c.replies[0].Result.Present {
		t.Errorf("a read on the third node without a tick: %+v", c.replies)
	}
}

func TestARequestToASleepingGroupEndsAtItsDeadline(t *testing.T) {
	c := newTrio(t, 3)
	c.wait(12)
	c.cut = 1
	if reply := c.ask(0, Request{Command: kv.Command{Op: kv.Put, Key: "x"}}); reply.Outcome != Unknown {
		t.Errorf("%+v, want an unknown outcome", reply)
	}
}

func TestSeveralGroupsRefuseWhatNoSingleOneCanDo(t *testing.T) {
	c := newTrio(t, 3)
	c.wait(12) // until the first node leads the first group
	for want, q := range map[error]Request{
		kv.ErrSpansGroups: {Kind: Read, Command: kv.Command{Op: kv.Range, Key: "a", End: "z"}},
		errFixedNodes:     {Kind: Reconfigure, Changes: []Change{{Op: AddVoter, Name: "n4"}}},
		ErrInvalid:        {Kind: TakeSnapshot, Group: 3},
	} {
		if reply := c.ask(0, q); reply.Outcome != Refused || !errors.Is(reply.Err, want) {
			t.Errorf("%+v, want %v", reply, want)
		}
	}
}

// BenchmarkPutsInManyGroups measures the work of three nodes for a put, with about one put in each group at a time.
func BenchmarkPutsInManyGroups(b *testing.B) {
	const groups = 64
	c := newTrio(b, groups)
	c.wait(12)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		put := kv.Command{Op: kv.Put, Key: strconv.Itoa(i % 10_000), Value: "0123456789abcdef"}
		c.nodes[i%3].Request(Request{Command: put, Ticks: 100})
		if i%groups == 0 {
			c.settle()
			c.packets, c.replies = c.packets[:0], c.replies[:0]
		}
	}
}

func FuzzPacket(f *testing.F) {
	c := newTrio(f, 2)
	c.wait(2)
	for _, p := range c.packets[len(c.packets)/2:] {
		f.Add(p.Data)
	}
	f.Add([]byte{recordHeartbeats, 0xff, 0xff, 0xff, 0xff, 0x7f})
	f.Add([]byte{recordMessage, 2, 0})
	f.Add([]byte{recordBeat, 0})
	f.Fuzz(func(t *testing.T, packet []byte) {
		node := newTrio(t, 2).nodes[0]
		_ = node.Receive(2, packet) // it may refuse the packet, but must not panic
		for range 4 {
			node.Tick()
			node.Output()
		}
	})
}
