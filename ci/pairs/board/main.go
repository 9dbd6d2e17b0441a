// Command board is a message board on hashicorp/raft. Its flags choose habits that look like lost changes, although the
// program is correct. Every node serves reads from its own state.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
)

var (
	id          = flag.Int("id", 0, "the position of this node among the addresses in the arguments, beginning with 1")
	client      = flag.String("client", "", "the address for clients")
	habit       = flag.String("habit", "none", "what happens to posts; board.yaml has the values")
	errorStatus = flag.Int("error-status", http.StatusServiceUnavailable, "the status of a change that may have failed")
	hasty       = flag.String("hasty", "none", "the change that is answered before its commit, which is a bug")
)

func main() {
	flag.Parse()
	b := &board{Titles: make(map[string]string)}
	node := startRaft(b)
	http.HandleFunc("GET /status", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusOK, map[string]any{"leads": node.State() == raft.Leader})
	})
	http.HandleFunc("GET /{table}/{key}", func(w http.ResponseWriter, r *http.Request) {
		if *habit == "consumes" && r.PathValue("table") == "posts" {
			propose(w, node, command{Action: "take", Key: r.PathValue("key")})
			return
		}
		answer(w, http.StatusOK, b.read(r.PathValue("table"), r.PathValue("key")))
	})
	http.HandleFunc("POST /{action}/{key}", func(w http.ResponseWriter, r *http.Request) {
		propose(w, node, command{r.PathValue("action"), r.PathValue("key"), r.FormValue("text"), time.Now().UTC()})
	})
	server := http.Server{Addr: *client, ReadHeaderTimeout: time.Minute}
	check(server.ListenAndServe())
}

func startRaft(b *board) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(fmt.Sprint("n", *id))
	config.LogLevel = "info"
	store := must(boltdb.NewBoltStore("data/log"))
	snapshots := must(raft.NewFileSnapshotStore("data", 2, os.Stderr))
	transport := must(raft.NewTCPTransport(flag.Arg(*id-1), nil, 2, time.Second, os.Stderr))
	if !must(raft.HasExistingState(store, store, snapshots)) {
		var members raft.Configuration
		for i, address := range flag.Args() {
			member := raft.Server{ID: raft.ServerID(fmt.Sprint("n", i+1)), Address: raft.ServerAddress(address)}
			members.Servers = append(members.Servers, member)
		}
		check(raft.BootstrapCluster(config, store, store, snapshots, transport, members))
	}
	return must(raft.NewRaft(config, b, store, store, snapshots, transport))
}

func propose(w http.ResponseWriter, node *raft.Raft, c command) {
	if node.State() != raft.Leader {
		answer(w, http.StatusMisdirectedRequest, nil)
		return
	}
	future := node.Apply(must(json.Marshal(c)), time.Second)
	switch {
	case c.Action == *hasty:
		answer(w, http.StatusOK, nil)
	case c.Action == "post" && *habit == "accepts":
		answer(w, http.StatusAccepted, nil)
	case future.Error() != nil:
		answer(w, *errorStatus, map[string]any{"error": future.Error().Error()})
	case future.Response() == nil:
		answer(w, http.StatusNotFound, nil)
	default:
		answer(w, http.StatusOK, future.Response())
	}
}

func answer(w http.ResponseWriter, status int, content any) {
	w.WriteHeader(status)
	// An error means that the client is gone.
	_ = json.NewEncoder(w).Encode(content)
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
