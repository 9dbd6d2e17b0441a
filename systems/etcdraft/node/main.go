// Command node is a small key-value store on go.etcd.io/raft, built for tests. The library leaves storage,
// the network and the loop that drives it to its user; they are implemented here as its documentation asks.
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
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"
)

// config holds the command line.
type config struct {
	id             uint64
	join           string
	data           string
	name, trace    string
	listen, client string
	others         store.Links
	snapshotEvery  uint64
	messageBytes   uint64
	async          bool
	habits         *habits
}

func main() {
	c := config{others: make(store.Links), habits: new(habits)}
	c.habits.flags()
	store.LinksFlag(c.others)
	store.MemberFlags(&c.id, &c.join)
	flag.StringVar(&c.data, "data", "", "directory for the log")
	flag.StringVar(&c.name, "name", "", "name of the node in the trace")
	flag.StringVar(&c.trace, "trace", "", "file for the protocol trace")
	flag.StringVar(&c.listen, "listen", "", "host:port for the other nodes")
	flag.StringVar(&c.client, "client", "", "host:port for clients")
	flag.Uint64Var(&c.snapshotEvery, "snapshot-every", 500, "number of entries between two snapshots")
	flag.Uint64Var(&c.messageBytes, "message-bytes", 1<<20, "size of the entries in a message, unless it has only one")
	flag.BoolVar(&c.async, "async-storage-writes", false, "continue while the log is written")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	if err := run(ctx, c); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, c config) error {
	if c.id == 0 || c.snapshotEvery == 0 || c.messageBytes == 0 {
		return fmt.Errorf("-id %d, -snapshot-every %d, -message-bytes %d: want more than 0",
			c.id, c.snapshotEvery, c.messageBytes)
	}
	n, err := newNode(c, len(c.others)+1)
	if err != nil {
		return err
	}
	n.peers = newPeers(n, c.others)
	members := http.NewServeMux()
	members.Handle("POST /raft", n.peers)
	errs := make(chan error, 3)
	var forClients *http.Server
	handlers := map[string]http.Handler{c.listen: members, c.client: store.Handler(n.store, n)}
	if c.habits.streams {
		delete(handlers, c.listen)
		go func() { errs <- n.peers.listenForStreams(c.listen) }()
	}
	for address, handler := range handlers {
		web := &http.Server{Addr: address, Handler: handler, ReadHeaderTimeout: time.Second}
		if address == c.client {
			forClients = web
		}
		go func() {
			if err := web.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
				errs <- err
			}
		}()
	}
	if c.habits.GracefulStop {
		ctx = endAfter(ctx, func() { n.prepareStop(forClients) })
	}
	go func() { errs <- n.run(ctx) }()
	return <-errs
}

// endAfter returns a context that ends when ctx has ended and prepare has returned after that.
func endAfter(ctx context.Context, prepare func()) context.Context {
	later, cancel := context.WithCancel(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, func() {
		prepare()
		cancel()
	})
	return later
}
