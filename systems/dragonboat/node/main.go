// Command node is a small key-value store on dragonboat, built for tests: one Raft group whose replicas keep
// the store in memory.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/statemachine"
)

const (
	shard       = 1               // the only Raft group
	answerLimit = 3 * time.Second // for a command to be executed
)

func main() {
	n, others := node{}, make(store.Links)
	store.LinksFlag(others)
	var data, listen, client string
	store.MemberFlags(&n.id, &n.join)
	flag.StringVar(&data, "data", "", "directory for the log and the snapshots")
	flag.StringVar(&listen, "listen", "", "host:port for the other nodes")
	flag.StringVar(&client, "client", "", "host:port for clients")
	flag.Uint64Var(&n.snapshotEvery, "snapshot-every", 500, "number of entries between two snapshots")
	flag.Uint64Var(&n.tick, "tick-milliseconds", 100, "time between two heartbeats; an election timeout has ten")
	flag.Parse()
	if err := n.start(data, listen, registry{others}); err != nil {
		log.Fatal(err)
	}
	web := &http.Server{Addr: client, Handler: store.Handler(n.store, &n), ReadHeaderTimeout: time.Second}
	errs := make(chan error, 1)
	go func() { errs <- web.ListenAndServe() }()
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM, os.Interrupt)
	select {
	case err := <-errs:
		log.Fatal(err)
	case <-stop:
		n.host.Close()
	}
}

// node is a replica.
type node struct {
	id    uint64
	join  string
	host  *dragonboat.NodeHost
	store *store.Store

	snapshotEvery, tick uint64
}

func (n *node) start(data, listen string, others registry) (err error) {
	learner := n.join == "learner"
	if err := n.startAs(learner, data, listen, others); err != nil || !learner {
		return err
	}
	// A learner that has been promoted must be started as a voter if its last snapshot lists it as one. If not,
	// it must be started as a learner, and finds the promotion in its log.
	log, err := n.host.GetLogReader(shard)
	if err != nil {
		return fmt.Errorf("read the members: %w", err)
	}
	if _, members := log.NodeState(); members.Addresses[n.id] == "" {
		return nil
	}
	n.host.Close()
	return n.startAs(false, data, listen, others)
}

func (n *node) startAs(learner bool, data, listen string, others registry) (err error) {
	n.store = store.New()
	n.host, err = dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: data, RTTMillisecond: n.tick, RaftAddress: listen, NodeHostID: hostID(n.id),
		Expert: config.ExpertConfig{NodeRegistryFactory: others, LogDB: config.GetTinyMemLogDBConfig()},
	})
	if err != nil {
		return fmt.Errorf("start the library: %w", err)
	}
	members := make(map[uint64]dragonboat.Target)
	if n.join == "" {
		members[n.id] = hostID(n.id)
		for id := range others.links {
			members[id] = hostID(id)
		}
	}
	state := func(_, _ uint64) statemachine.IStateMachine { return machine{n.store} }
	err = n.host.StartReplica(members, n.join != "", state, config.Config{
		ReplicaID: n.id, ShardID: shard, IsNonVoting: learner, CheckQuorum: true, PreVote: true,
		ElectionRTT: 10, HeartbeatRTT: 1, OrderedConfigChange: true,
		SnapshotEntries: n.snapshotEvery, CompactionOverhead: n.snapshotEvery / 5,
	})
	if err != nil {
		return fmt.Errorf("start the replica: %w", err)
	}
	return nil
}

// Do reads with a ReadIndex request, and writes through the log. The library forwards both to the leader, and
// retries neither.
func (n *node) Do(ctx context.Context, c store.Command, encoded []byte) (result store.Result, err error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	if c.Op == "get" {
		return n.read(ctx, c.Key)
	}
	got, err := n.host.SyncPropose(ctx, n.host.GetNoOPSession(shard), encoded)
	if err != nil {
		return result, refusalOf(err)
	}
	return result, json.Unmarshal(got.Data, &result)
}

// read has no effects, so its errors are definite.
func (n *node) read(ctx context.Context, key string) (result store.Result, err error) {
	got, err := n.host.SyncRead(ctx, shard, key)
	if err != nil {
		return result, store.NotDone("read: " + err.Error())
	}
	return got.(store.Result), nil
}

// Status returns what the library reports.
func (n *node) Status() store.Status {
	leader, term, known, err := n.host.GetLeaderID(shard)
	if err != nil || !known {
		return store.Status{Term: term}
	}
	return store.Status{Leads: leader == n.id, Leader: strconv.FormatUint(leader, 10), Term: term}
}
