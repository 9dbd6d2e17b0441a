// Command unchanged is a small store on Raft that knows nothing of Capsize. It has flags, package variables, TCP
// sockets and a file, as most programs do, and runs both for real and in virtual time: see store.yaml.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/rpc"
	"strings"
	"time"
)

var (
	self     = flag.Int("id", 0, "index of this node in -peers")
	peerList = flag.String("peers", "", "addresses of all nodes, separated by spaces")
	listen   = flag.String("listen", "", "address for other nodes")
	serve    = flag.String("http", "", "address for clients")
	dataDir  = flag.String("data", "data", "directory of the log")
	syncs    = flag.Bool("sync", true, "sync the log before answering; false is a bug")
)

func main() {
	flag.Parse()
	peers = strings.Fields(*peerList)
	check(openLog())
	check(rpc.Register(Raft{}))
	listener, err := net.Listen("tcp", *listen)
	check(err)
	go rpc.Accept(listener)
	go watchLeader()

	http.HandleFunc("/kv/{key}", handleKey)
	http.HandleFunc("/status", report(func() any { return map[string]any{"term": term, "leads": leads} }))
	http.HandleFunc("/state", report(func() any {
		return map[string]any{"applied": applied, "values": fmt.Sprint(values)}
	}))
	check(http.ListenAndServe(*serve, nil))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// report answers with a part of the node's state.
func report(part func() any) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		mu.Lock()
		answer := part()
		mu.Unlock()
		_ = json.NewEncoder(w).Encode(answer) // the client may have left
	}
}

// handleKey writes the parameter value, if there is one, and answers with the value of the key. Reads go through the
// log too.
func handleKey(w http.ResponseWriter, r *http.Request) {
	result := propose(Entry{Key: r.PathValue("key"), Value: r.FormValue("value")})
	if result == nil {
		http.Error(w, "not the leader", http.StatusServiceUnavailable)
		return
	}
	select {
	case value, committed := <-result:
		if committed {
			fmt.Fprint(w, value)
			return
		}
	case <-time.After(time.Second):
	}
	http.Error(w, "the outcome is unknown", http.StatusGatewayTimeout)
}
