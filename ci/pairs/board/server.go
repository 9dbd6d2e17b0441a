package main

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/url"
	"time"

	"github.com/hashicorp/raft"
)

// server answers the requests of clients.
type server struct {
	board *board
	node  *raft.Raft
	// clientAddresses has the address for clients of each node.
	clientAddresses map[raft.ServerID]string
}

var notLeader = reply{Status: http.StatusMisdirectedRequest}

func (s *server) routes() http.Handler {
	mux := http.NewServeMux()
	handle := func(pattern string, serve func(*http.Request) reply) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			answer := serve(r)
			w.WriteHeader(answer.Status)
			// An error means that the client is gone.
			_ = json.NewEncoder(w).Encode(answer.Body)
		})
	}
	handle("GET /status", func(*http.Request) reply { return reply{http.StatusOK, map[string]any{"leads": s.leads()}} })
	handle("POST /clear", func(*http.Request) reply { return s.propose(command{Action: "clear", Table: posts}) })
	handle("GET /{table}/{key}", s.read)
	handle("POST /{table}/{key}", s.add)
	return mux
}

func (s *server) leads() bool { return s.node.State() == raft.Leader }

func (s *server) read(r *http.Request) reply {
	table, key := r.PathValue("table"), r.PathValue("key")
	switch habitOf(table) {
	case "consumes":
		return s.propose(command{Action: "take", Table: table, Key: key})
	case "evicts-unused":
		return s.propose(command{Action: "touch", Table: table, Key: key})
	case "leader-reads":
		if !s.leads() {
			return notLeader
		}
	}
	body := render(table, s.board.read(table, key))
	if habitOf(table) == "echoes-id" {
		body = map[string]any{"id": r.FormValue("id"), "posts": body}
	}
	return reply{http.StatusOK, body}
}

func (s *server) add(r *http.Request) reply {
	c := command{
		Action: "add", Table: r.PathValue("table"), Key: r.PathValue("key"), Text: r.FormValue("text"),
		Request: r.FormValue("request"),
	}
	forwards := habitOf(c.Table) == "forwards" || bugOf(c.Table) == "applies-twice"
	if forwards && c.Request == "" && !s.leads() {
		return s.forward(c)
	}
	return s.propose(c)
}

// forward sends a change to the leader, and repeats it if the answer is late.
func (s *server) forward(c command) reply {
	const attempts = 4
	client := http.Client{Timeout: 300 * time.Millisecond}
	query := url.Values{"text": {c.Text}, "request": {rand.Text()}}
	for attempt := range attempts {
		_, leader := s.node.LeaderWithID()
		if leader == "" && attempt == 0 {
			return notLeader
		}
		target := url.URL{
			Scheme: "http", Host: s.clientAddresses[leader], Path: "/" + c.Table + "/" + c.Key, RawQuery: query.Encode(),
		}
		response, err := client.Post(target.String(), "", nil)
		if err != nil {
			continue
		}
		answer := reply{Status: response.StatusCode}
		err = cmp.Or(json.NewDecoder(response.Body).Decode(&answer.Body), response.Body.Close())
		// After a timeout, "not the leader" would wrongly promise that the change has had no effect.
		if err == nil && (attempt == 0 || answer.Status != notLeader.Status) {
			return answer
		}
	}
	return failure("the leader has not answered")
}

func (s *server) propose(c command) reply {
	if !s.leads() {
		return notLeader
	}
	c.Sent = time.Now().UTC()
	future := s.node.Apply(must(json.Marshal(c)), time.Second)
	isChange := c.Action == "add"
	switch {
	case isChange && bugOf(c.Table) == "early-answer":
		go func() {
			if future.Error() != nil {
				noteEffect()
			}
		}()
		return acknowledgement(c, s.node.LastIndex())
	case isChange && habitOf(c.Table) == "accepts":
		return reply{Status: http.StatusAccepted}
	case future.Error() == nil:
		return future.Response().(reply)
	case isChange && bugOf(c.Table) == "ignores-error":
		noteEffect()
		return acknowledgement(c, 0)
	}
	return failure(future.Error().Error())
}

// failure is the reply to a change that may or may not take effect.
func failure(reason string) reply { return reply{*errorStatus, map[string]any{"error": reason}} }

// cleanUp removes old posts through the log, if that is the habit. It ignores failures, because a later leader or a
// later sweep removes the same posts.
func (s *server) cleanUp() {
	switch *habit {
	case "sweeps", "soft-deletes":
		for range time.Tick(sweepInterval) {
			s.propose(command{Action: "sweep", Table: posts})
		}
	case "prunes-at-election":
		for range s.node.LeaderCh() {
			s.propose(command{Action: "prune", Table: posts})
		}
	}
}
