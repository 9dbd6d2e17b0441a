// Command node is a small key-value store on dragonboat, built for tests. It has one or more Raft groups, which
// dragonboat calls shards, and each replica keeps the store of its shard in memory.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/statemachine"
)

const answerLimit = 3 * time.Second // for a command to be executed

func main() {
	n := node{links: make(store.Links)}
	n.habits.Flags()
	flag.BoolVar(&n.concurrent, "concurrent-machine", false, "save snapshots while entries are applied")
	flag.BoolVar(&n.snappy, "snappy", false, "compress entries and snapshots")
	store.LinksFlag(n.links)
	store.MemberFlags(&n.id, &n.join)
	flag.StringVar(&n.data, "data", "", "directory for the log and the snapshots")
	flag.StringVar(&n.listen, "listen", "", "host:port for the other nodes")
	client := flag.String("client", "", "host:port for clients")
	groups := flag.Uint("groups", 1, "number of shards")
	flag.Uint64Var(&n.workers, "workers", config.GetDefaultEngineConfig().ExecShards,
		"number of logs and of goroutines that write them; the shards of one log share its syncs")
	flag.Uint64Var(&n.snapshotEvery, "snapshot-every", 500, "number of entries between two snapshots")
	flag.Uint64Var(&n.tick, "tick-milliseconds", 100, "time between two heartbeats; an election timeout has ten")
	flag.Parse()
	if *groups == 0 || n.workers == 0 {
		log.Fatal("-groups and -workers must be at least 1")
	}
	if n.habits.PreVote == "mixed" {
		log.Fatal("-pre-vote: want true or false, because a replica without pre-votes panics when it is asked for one")
	}
	stop := make(chan os.Signal, 1)
	if n.habits.GracefulStop { // even during the start
		signal.Notify(stop, syscall.SIGTERM, os.Interrupt)
	}
	if err := n.start(int(*groups)); err != nil {
		log.Fatal(err)
	}
	if len(n.shards) > 1 {
		go n.spreadMembers()
	}
	web := &http.Server{Addr: *client, Handler: n.handler(), ReadHeaderTimeout: time.Second}
	errs := make(chan error, 1)
	go func() { errs <- web.ListenAndServe() }()
	signal.Notify(stop, syscall.SIGTERM, os.Interrupt)
	select {
	case err := <-errs:
		log.Fatal(err)
	case <-stop:
		if n.habits.GracefulStop {
			n.prepareStop(web)
		}
		n.host.Close()
	}
}

// node has a replica of each shard. All of them have the node's ID.
type node struct {
	id     uint64
	join   string
	host   *dragonboat.NodeHost
	shards []*shard // with the IDs 1, 2, 3 …

	data, listen                 string
	links                        store.Links
	snapshotEvery, tick, workers uint64
	habits                       store.Habits
	concurrent, snappy           bool
}

func (n *node) start(groups int) error {
	learners := slices.Repeat([]bool{n.join == "learner"}, groups)
	if err := n.startAs(learners); err != nil || n.join != "learner" {
		return err
	}
	// A learner that has been promoted must be started as a voter if its last snapshot lists it as one. If not,
	// it must be started as a learner, and finds the promotion in its log.
	for i, s := range n.shards {
		log, err := n.host.GetLogReader(s.number)
		if err != nil {
			return fmt.Errorf("read the members of shard %d: %w", s.number, err)
		}
		_, members := log.NodeState()
		learners[i] = members.Addresses[n.id] == ""
	}
	if !slices.Contains(learners, false) {
		return nil
	}
	n.host.Close()
	return n.startAs(learners)
}

// startAs starts a replica for each element, as a learner if that is true.
func (n *node) startAs(learners []bool) (err error) {
	expert := config.ExpertConfig{
		NodeRegistryFactory: registry{n.links}, LogDB: config.GetTinyMemLogDBConfig(),
		Engine: config.GetDefaultEngineConfig(),
	}
	expert.Engine.ExecShards, expert.LogDB.Shards = n.workers, n.workers
	expert.LogDB.KVWriteBufferSize *= max(1, config.GetTinyMemLogDBConfig().Shards/n.workers) // the same memory in all
	n.host, err = dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: n.data, RTTMillisecond: n.tick, RaftAddress: n.listen, NodeHostID: hostID(n.id), Expert: expert,
	})
	if err != nil {
		return fmt.Errorf("start the library: %w", err)
	}
	// NewNodeHost returns neither a host nor an error if it has recovered from a panic with a string, which a disk error
	// can cause. See https://github.com/lni/dragonboat/pull/374.
	if n.host == nil {
		return errors.New("start the library: NewNodeHost has failed without returning an error")
	}
	members := make(map[uint64]dragonboat.Target)
	if n.join == "" {
		members[n.id] = hostID(n.id)
		for id := range n.links {
			members[id] = hostID(id)
		}
	}
	n.shards = nil
	for i, learner := range learners {
		s := &shard{node: n, number: uint64(i) + 1, store: store.New()}
		s.store.SnapshotBytes = n.habits.StateBytes / len(learners)
		if err := s.startReplica(members, learner); err != nil {
			return fmt.Errorf("start the replica of shard %d: %w", s.number, err)
		}
		n.shards = append(n.shards, s)
	}
	return nil
}

// startReplica starts the replica of a shard. members is empty for one that joins.
func (s *shard) startReplica(members map[uint64]dragonboat.Target, learner bool) error {
	// The library has no least time between two snapshots, so a large state gets a least number of entries.
	const entriesPerSecond = 25
	every := max(s.snapshotEvery, uint64(s.habits.SnapshotPause().Seconds()*entriesPerSecond))
	settings := config.Config{
		ReplicaID: s.id, ShardID: s.number, IsNonVoting: learner, CheckQuorum: true, PreVote: s.habits.HasPreVote(s.id),
		ElectionRTT: uint64(s.habits.ElectionTicks(s.id)), HeartbeatRTT: 1, OrderedConfigChange: true,
		SnapshotEntries: every, CompactionOverhead: s.snapshotEvery / 5,
	}
	if s.snappy {
		settings.EntryCompressionType = config.Snappy
		settings.SnapshotCompressionType = config.Snappy
	}
	state := machine{s.store, &s.habits.Stalls}
	if s.concurrent {
		create := func(_, _ uint64) statemachine.IConcurrentStateMachine { return concurrentMachine{state} }
		return s.host.StartConcurrentReplica(members, s.join != "", create, settings)
	}
	create := func(_, _ uint64) statemachine.IStateMachine { return state }
	return s.host.StartReplica(members, s.join != "", create, settings)
}

// prepareStop transfers the leadership of each shard, and finishes the requests of clients. The node stops in any case,
// so it ignores errors.
func (n *node) prepareStop(clients *http.Server) {
	members, _ := n.Members()
	other := slices.IndexFunc(members.Members, func(m store.Member) bool { return m.Voter && m.ID != n.id })
	leads := func(s *shard) bool { return s.Status().Leads }
	for _, s := range n.shards {
		if other >= 0 && leads(s) {
			_ = n.host.RequestLeaderTransfer(s.number, members.Members[other].ID)
		}
	}
	for end := time.Now().Add(store.StopLimit); slices.ContainsFunc(n.shards, leads) && time.Now().Before(end); {
		time.Sleep(store.StopLimit / 50)
	}
	ctx, cancel := context.WithTimeout(context.Background(), store.StopLimit)
	defer cancel()
	_ = clients.Shutdown(ctx)
}

// handler serves the clients. Each shard also serves the operator, whose requests concern the whole node.
func (n *node) handler() http.Handler {
	groups := make([]store.Group, len(n.shards))
	for i, s := range n.shards {
		groups[i] = store.Group{Store: s.store, Node: s}
	}
	return store.GroupsHandler(groups)
}
