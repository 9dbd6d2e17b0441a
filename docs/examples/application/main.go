// Command tracker is a small application on hashicorp/raft. It keeps the tickets of projects, and locks. With the
// flag -service, it is a queue, a lock with a lease, or a store with sessions instead.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
)

var (
	name      = flag.String("name", "", "name of this node")
	client    = flag.String("client", "", "address for clients")
	peer      = flag.String("peer", "", "address for other nodes")
	dir       = flag.String("data", "data", "directory of the log and the snapshots")
	threshold = flag.Uint64("snapshot-entries", 8192, "entries between two snapshots")
	service   = flag.Bool("service", false, "serve the requests of services.go")
)

func main() {
	flag.Parse()
	node, err := start(flag.Args())
	if err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("GET /status", func(w http.ResponseWriter, _ *http.Request) { reply(w, node.Stats()) })
	http.HandleFunc("/{action}/{name}", func(w http.ResponseWriter, r *http.Request) {
		serve(w, node, command{r.PathValue("action"), r.PathValue("name"), r.FormValue("value"), time.Now().UnixMicro()})
	})
	server := http.Server{Addr: *client, ReadHeaderTimeout: time.Minute}
	log.Fatal(server.ListenAndServe())
}

// start starts the node of a cluster whose members have the form NAME=ADDRESS.
func start(members []string) (*raft.Raft, error) {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(*name)
	config.LogLevel = "info"
	config.HeartbeatTimeout = 300 * time.Millisecond
	config.ElectionTimeout = config.HeartbeatTimeout
	config.LeaderLeaseTimeout = config.HeartbeatTimeout
	config.SnapshotInterval = 500 * time.Millisecond
	config.SnapshotThreshold = *threshold
	config.TrailingLogs = *threshold
	store, storeErr := boltdb.NewBoltStore(filepath.Join(*dir, "log"))
	snapshots, snapshotsErr := raft.NewFileSnapshotStore(*dir, 2, os.Stderr)
	transport, transportErr := raft.NewTCPTransport(*peer, nil, 2, time.Second, os.Stderr)
	if err := errors.Join(storeErr, snapshotsErr, transportErr); err != nil {
		return nil, err
	}
	var all raft.Configuration
	for _, member := range members {
		id, address, _ := strings.Cut(member, "=")
		all.Servers = append(all.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(address)})
	}
	err := raft.BootstrapCluster(config, store, store, snapshots, transport, all)
	if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return nil, err
	}
	var machine raft.FSM = newTracker()
	if *service {
		machine = new(services)
	}
	return raft.NewRaft(config, machine, store, store, snapshots, transport)
}

// serve sends each request through the log, so that reads are never stale.
func serve(w http.ResponseWriter, node *raft.Raft, c command) {
	data, _ := json.Marshal(c) // it has only strings and a number
	future := node.Apply(data, time.Second)
	if bug == "early-ack" && c.Action == "ack" && node.State() == raft.Leader {
		reply(w, map[string]any{"result": true})
		return
	}
	switch err := future.Error(); {
	case errors.Is(err, raft.ErrNotLeader):
		http.Error(w, err.Error(), http.StatusMisdirectedRequest)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case future.Response() == nil:
		http.Error(w, "not possible", http.StatusConflict)
	default:
		reply(w, map[string]any{"result": future.Response(), "time": time.Now()})
	}
}

func reply(w http.ResponseWriter, answer any) {
	_ = json.NewEncoder(w).Encode(answer) // the client may have gone
}
