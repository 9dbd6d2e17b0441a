// Command board is a message board on hashicorp/raft. One flag chooses a habit that looks like lost changes, although
// the program is correct, and another chooses a bug that looks like such a habit. Unless the habit says otherwise,
// every node serves reads from its own state.
//
// Each argument has the addresses of one node, as PEER=CLIENT.
package main

import (
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

func main() {
	flag.Parse()
	s := &server{board: newBoard(), clientAddresses: make(map[raft.ServerID]string)}
	var members raft.Configuration
	for i, addresses := range flag.Args() {
		peer, client, _ := strings.Cut(addresses, "=")
		member := raft.Server{ID: raft.ServerID(fmt.Sprint("n", i+1)), Address: raft.ServerAddress(peer)}
		members.Servers = append(members.Servers, member)
		s.clientAddresses[member.ID] = client
	}
	self := members.Servers[*id-1]
	s.node = startRaft(s.board, self, members)
	go s.cleanUp()
	web := http.Server{Addr: s.clientAddresses[self.ID], Handler: s.routes(), ReadHeaderTimeout: time.Minute}
	check(web.ListenAndServe())
}

func startRaft(b *board, self raft.Server, members raft.Configuration) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = self.ID
	config.LogLevel = "info"
	skipsSync := *bug == "no-fsync"
	_, err := os.Stat("data/log")
	b.isRestarted = err == nil
	options := boltdb.Options{Path: "data/log", NoSync: skipsSync, BoltOptions: &bbolt.Options{NoGrowSync: skipsSync}}
	store := must(boltdb.New(options))
	snapshots := must(raft.NewFileSnapshotStore("data", 2, os.Stderr))
	transport := must(raft.NewTCPTransport(string(self.Address), nil, 2, time.Second, os.Stderr))
	if !must(raft.HasExistingState(store, store, snapshots)) {
		if skipsSync && b.isRestarted {
			noteEffect()
		}
		check(raft.BootstrapCluster(config, store, store, snapshots, transport, members))
	}
	var machine raft.FSM = b
	if *bug == "drops-from-batch" {
		machine = droppingBoard{b}
	}
	return must(raft.NewRaft(config, machine, store, store, snapshots, transport))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
