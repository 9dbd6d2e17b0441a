package store

import (
	"net"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/simulation"
)

// TestStore fails: two nodes have different entries at one index and term, the open issue 695 of hashicorp/raft.
// With Explore each seed would draw from all faults, and the test could end at its open issue 696 instead.
func TestStore(t *testing.T) {
	simulation.Test(t, simulation.Plan{Seeds: 1000, Budget: 5 * time.Minute}, open)
}

// TestCrashes passes: no leader continues after it was replaced.
func TestCrashes(t *testing.T) {
	simulation.Test(t, simulation.Plan{Explore: true, Seeds: 40, Nemesis: []string{"kill", "power-failure"}}, open)
}

// TestPipeline passes while hashicorp/raft has the bug of its open issue 612: with its default configuration Shutdown
// can wait for ever.
func TestPipeline(t *testing.T) {
	plan := simulation.Plan{Explore: true, Nemesis: []string{"partition"}, Expect: "stops"}
	simulation.Test(t, plan, func(n *simulation.Node) (simulation.Server, error) {
		return start(n, raft.DefaultMaxRPCsInFlight)
	})
}

func open(n *simulation.Node) (simulation.Server, error) {
	return start(n, 1) // without the pipeline of hashicorp/raft, since it can hang: see TestPipeline
}

// start starts a node in virtual time.
func start(n *simulation.Node, maxRPCsInFlight int) (simulation.Server, error) {
	config := raft.DefaultConfig()
	config.LocalID, config.Logger = raft.ServerID(n.Name), logger{node: n}
	disk, err := openDisk(n)
	if err != nil {
		return nil, err
	}
	transport := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: stream{n.Listen(), n}, MaxPool: 3, Timeout: 10 * time.Second, Logger: config.Logger,
		MaxRPCsInFlight: maxRPCsInFlight,
	})
	var members raft.Configuration
	for _, peer := range n.Peers {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(peer), Address: raft.ServerAddress(peer)})
	}
	if known, err := raft.HasExistingState(disk, disk, disk.snapshots); err == nil && !known {
		if err := raft.BootstrapCluster(config, disk, disk, disk.snapshots, transport, members); err != nil {
			return nil, err
		}
	}
	m := &machine{values: make(map[string]int64), applied: n.Applied}
	r, err := raft.NewRaft(config, m, disk, disk, disk.snapshots, transport)
	return tested{&Store{r, transport, m}}, err
}

// stream is the transport's network.
type stream struct {
	net.Listener
	*simulation.Node
}

func (s stream) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	return s.DialTimeout(string(to), timeout)
}

// tested is a store that reports its role.
type tested struct{ *Store }

func (t tested) Status() histories.Status {
	status := histories.Status{Term: t.CurrentTerm()}
	if t.State() == raft.Leader {
		status.Role = "leader"
	}
	return status
}

func (t tested) TransferTo(node string) error {
	return t.LeadershipTransferToServer(raft.ServerID(node), raft.ServerAddress(node)).Error()
}
