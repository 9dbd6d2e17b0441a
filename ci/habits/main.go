// Command habits is the reference node with habits of production systems that are correct, but look like bugs: its
// status lags, it reports a part of its log while it starts, and its leader promotes and demotes nodes by itself.
// ci/false-alarms searches it with habits.yaml. The arguments after -- are those of the node.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/capsize-raft/capsize/internal/programs/raftnode"
)

var (
	nodeAddress   = flag.String("node", "", "address of the node for clients")
	statusAddress = flag.String("status", "", "address at which to serve the status")
	refresh       = flag.Duration("refresh", 0, "time between two samples of the indexes; 0: they are always current")
	samplesRole   = flag.Bool("sample-role", false, "the role and the term are as old as the indexes")
	replay        = flag.Duration("replay", 0, "time that a restarted node takes to read its log")
	demoteAfter   = flag.Duration("demote", 0, "time after which a voter that lags loses its vote; 0: never")
	promoteAfter  = flag.Duration("promote", 0, "time after which a learner that keeps up gets a vote; 0: never")
)

func main() {
	flag.Parse()
	reporter := new(reporter)
	files, _ := os.ReadDir("data") // a new node has none
	reporter.isReplaying.Store(len(files) > 0)
	go func() {
		server := http.Server{Addr: *statusAddress, Handler: reporter, ReadHeaderTimeout: time.Minute}
		log.Fatal(server.ListenAndServe())
	}()
	if len(files) > 0 {
		time.Sleep(*replay)
	}
	reporter.isReplaying.Store(false)
	if *refresh > 0 {
		go reporter.sample()
	}
	if *demoteAfter > 0 || *promoteAfter > 0 {
		go manageMembers()
	}
	os.Exit(raftnode.Main(flag.Args()))
}

// ask sends a request to the node of this process, and decodes its answer.
func ask(method, path string, body []byte, answer any) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, "http://"+*nodeAddress+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }() // only read
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return json.NewDecoder(response.Body).Decode(answer)
}
