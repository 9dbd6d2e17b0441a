// Command node is a small key-value store on hashicorp/raft, built for tests. By default every operation,
// including reads, goes through the log. A follower forwards requests to the leader.
package main

import (
	"flag"
	"fmt"
	"log"
	"maps"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// config is the command line.
type config struct {
	id, snapshotEvery           uint64
	appendEntries               int
	election                    time.Duration
	data, join                  string
	listen, client, forward     string
	members, others, forwarding store.Links
	habits                      *habits
}

func main() {
	c := config{members: make(store.Links), others: make(store.Links), forwarding: make(store.Links)}
	c.habits = new(habits)
	c.habits.flags()
	store.MemberFlags(&c.id, &c.join)
	flag.StringVar(&c.data, "data", "", "directory for the log and the snapshots")
	flag.StringVar(&c.listen, "listen", "", "host:port for Raft messages of the other nodes")
	flag.StringVar(&c.client, "client", "", "host:port for clients")
	flag.StringVar(&c.forward, "forward", "", "host:port for requests that other nodes forward")
	flag.Uint64Var(&c.snapshotEvery, "snapshot-every", 0, "least number of entries between snapshots; 0: the library's")
	flag.DurationVar(&c.election, "election-timeout", time.Second, "least time without a leader before an election")
	flag.IntVar(&c.appendEntries, "append-entries", raft.DefaultConfig().MaxAppendEntries, "most entries in a request")
	store.LinksFlag(c.others)
	c.members.Flag("members", "at which the nodes listen")
	c.forwarding.Flag("forwards", "to which this node forwards requests")
	flag.Parse()
	if err := run(c); err != nil {
		log.Fatal(err)
	}
}

func run(c config) error {
	stop := make(chan os.Signal, 1)
	if c.habits.GracefulStop { // even during the start
		signal.Notify(stop, syscall.SIGTERM, os.Interrupt)
	}
	state := &machine{Store: store.New(), stalls: &c.habits.Stalls}
	state.SnapshotBytes = c.habits.StateBytes
	s := &server{
		listen: c.members, forwards: c.forwarding, state: state, habits: c.habits, http: &http.Client{Timeout: forwardLimit},
	}
	if err := s.start(c); err != nil {
		return err
	}
	if c.habits.reads == "verify" || c.habits.fromBackup || c.habits.Stalls.Longest > 0 {
		go s.lead()
	}
	errs := make(chan error, 2)
	var forClients *http.Server
	for address, clients := range map[string]store.Node{c.client: s, c.forward: leader{s}} {
		web := &http.Server{Addr: address, Handler: store.Handler(state.Store, clients), ReadHeaderTimeout: time.Second}
		if address == c.client {
			forClients = web
		}
		go func() { errs <- web.ListenAndServe() }()
	}
	signal.Notify(stop, syscall.SIGTERM, os.Interrupt)
	select {
	case err := <-errs:
		return err
	case <-stop:
		if c.habits.GracefulStop {
			s.prepareStop(forClients)
		}
		return s.raft.Shutdown().Error()
	}
}

// addresses gives the transport the addresses of members: those of this node's own links.
type addresses struct{ links store.Links }

func (a addresses) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	address, err := a.links.To(numberOf(id))
	return raft.ServerAddress(address), err
}

// idOf returns the library's ID of a member.
func idOf(member uint64) raft.ServerID { return raft.ServerID(strconv.FormatUint(member, 10)) }

// numberOf returns the member with an ID of [idOf]; 0 for any other.
func numberOf(id raft.ServerID) uint64 {
	member, _ := strconv.ParseUint(string(id), 10, 64)
	return member
}

// start starts the library.
func (s *server) start(c config) error {
	if err := os.MkdirAll(c.data, 0o755); err != nil {
		return err
	}
	logs, err := raftboltdb.NewBoltStore(filepath.Join(c.data, "raft.db"))
	if err != nil {
		return fmt.Errorf("open the log: %w", err)
	}
	if s.snapshots, err = raft.NewFileSnapshotStore(c.data, 2, os.Stderr); err != nil {
		return fmt.Errorf("open the snapshots: %w", err)
	}
	advertised, err := net.ResolveTCPAddr("tcp", c.listen)
	if err != nil {
		return err
	}
	settings := raft.DefaultConfig()
	settings.LocalID = idOf(c.id)
	settings.MaxAppendEntries = c.appendEntries
	settings.ShutdownOnRemove = false // it also ends a leader that was only demoted
	settings.ElectionTimeout = c.election
	if n := c.snapshotEvery; n > 0 {
		settings.SnapshotThreshold, settings.TrailingLogs, settings.SnapshotInterval = n, n, c.election/4
	}
	c.habits.configure(settings, c.id)
	if text := os.Getenv("RAFT_TRAILING_LOGS"); text != "" {
		if settings.TrailingLogs, err = strconv.ParseUint(text, 10, 64); err != nil {
			return fmt.Errorf("RAFT_TRAILING_LOGS=%q: want the number of entries that a snapshot leaves in the log", text)
		}
	}
	links := maps.Clone(c.others)
	links[store.NumberOf(c.id)] = c.listen // the transport asks for its own address in each request, and warns without one
	transport, err := raft.NewTCPTransportWithConfig(c.listen, advertised, &raft.NetworkTransportConfig{
		ServerAddressProvider: addresses{links}, MaxPool: 3, Timeout: time.Second,
	})
	if err != nil {
		return fmt.Errorf("listen: %w", err)
	}
	known, err := raft.HasExistingState(logs, logs, s.snapshots)
	if err != nil {
		return err
	}
	if !known && c.join == "" {
		var first raft.Configuration
		for id, address := range c.members {
			first.Servers = append(first.Servers, raft.Server{ID: idOf(id), Address: raft.ServerAddress(address)})
		}
		if err := raft.BootstrapCluster(settings, logs, logs, s.snapshots, transport, first); err != nil {
			return fmt.Errorf("bootstrap: %w", err)
		}
	}
	entries, err := c.habits.wrap(logs)
	if err != nil {
		return fmt.Errorf("-log-cache: %w", err)
	}
	var state raft.FSM = s.state
	if c.habits.groupedApply && canDecode {
		state = batchingMachine{s.state}
	}
	var messages raft.Transport = transport
	if c.habits.messageFault.IsOn() {
		messages = newFaultyTransport(transport, &c.habits.messageFault)
	}
	s.raft, err = raft.NewRaft(settings, state, entries, logs, s.snapshots, messages)
	return err
}
