package shelf

import (
	"bytes"
	"encoding/json"
	"flag"
	"log"
	"net/http"
	"time"
)

// These flags are the same on both libraries. The arguments are the addresses of all members, ordered by ID.
var (
	ID     = flag.Uint64("id", 0, "the number of this node, beginning with 1")
	client = flag.String("client", "", "the address for clients")
)

// Status is what a library says about its node.
type Status struct {
	Term  uint64
	Leads bool
}

// Serve answers clients. A read goes through the log too, so that it is never stale.
func (s *Shelf) Serve(status func() Status, propose func([]byte) error) {
	http.HandleFunc("GET /status", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(status()) // the client may be gone
	})
	http.HandleFunc("/{action}/{key}", func(w http.ResponseWriter, r *http.Request) {
		if !status().Leads {
			w.WriteHeader(http.StatusMisdirectedRequest)
			return
		}
		c := command{r.PathValue("action"), r.PathValue("key"), r.FormValue("text"), time.Now().UTC()}
		if err := propose(Must(json.Marshal(c))); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		if c.Action != "show" {
			return
		}
		answer := s.show(c.Key)
		if Has("answer-header") {
			answer["header"] = map[string]any{"term": status().Term, "server": *client}
		}
		_ = json.NewEncoder(w).Encode(answer) // the client may be gone
	})
	server := http.Server{Addr: *client, ReadHeaderTimeout: time.Minute}
	Check(server.ListenAndServe())
}

// Stored returns a command as the log store returns it.
func Stored(command []byte) []byte {
	if Has("bug-log-store") {
		return bytes.Replace(command, []byte("title"), []byte("TITLE"), 1)
	}
	return command
}

// Check exits at an error.
func Check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Must is like [Check] for a function that also returns a value.
func Must[T any](value T, err error) T {
	Check(err)
	return value
}
