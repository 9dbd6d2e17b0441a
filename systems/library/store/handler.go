package store

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
)

// Node is a node on a Raft library.
type Node interface {
	// Do executes a command, which encoded has as JSON. An error that is not a [Refusal] makes the outcome
	// indeterminate.
	Do(ctx context.Context, c Command, encoded []byte) (Result, error)
	Status() Status
}

// Status is what a node reports about itself.
type Status struct {
	Leads  bool   `json:"leads"`
	Leader string `json:"leader"` // empty: unknown
	Term   uint64 `json:"term"`
	// The indexes are 0 if the library does not report them.
	Last     uint64 `json:"last"`
	Commit   uint64 `json:"commit"`
	Snapshot uint64 `json:"snapshot"`
}

// Refusal is the answer to a command that was not executed, or whose outcome is indeterminate.
type Refusal struct {
	Why     string `json:"error"`
	Outcome string `json:"outcome"` // [Definite], [Indefinite]
}

// The outcomes of a refusal.
const (
	Definite   = "definite" // it was not executed and never will be
	Indefinite = "indefinite"
)

// Error returns the reason.
func (r *Refusal) Error() string { return r.Why }

// NotDone returns the refusal of a command that was not executed and never will be.
func NotDone(why string) *Refusal { return &Refusal{why, Definite} }

const maxCommandBytes = 1 << 20

// Handler serves clients. POST /do executes a command. GET /here reads a key from this node alone, which can
// be a stale read. GET /status and GET /state report on the node. A node that is [Operated] also has the
// operator's interface.
func Handler(s *Store, n Node) http.Handler { return GroupsHandler([]Group{{s, n}}) }

// GroupsHandler is the [Handler] of a node with one or more Raft groups. A key is in the group whose index is its
// CRC-32 modulo their number. The first group gets the operator's requests.
func GroupsHandler(list []Group) http.Handler {
	mux, all := http.NewServeMux(), groups(list)
	mux.HandleFunc("POST /do", all.do)
	mux.HandleFunc("GET /here", func(w http.ResponseWriter, r *http.Request) {
		key := r.URL.Query().Get("key")
		answer(w, http.StatusOK, all.of(key).Store.Get(key))
	})
	mux.HandleFunc("GET /status", all.report(statusOf))
	mux.HandleFunc("GET /state", all.report(stateOf))
	if operated, ok := all[0].Node.(Operated); ok {
		operate(mux, operated)
	}
	return mux
}

func (all groups) do(w http.ResponseWriter, r *http.Request) {
	var c Command
	data, err := read(r, &c)
	var result Result
	if err == nil {
		result, err = all.of(c.Key).Node.Do(r.Context(), c, data)
	}
	reply(w, result, err)
}

// read returns the body of a request, and decodes it. Its error is a [Refusal].
func read(r *http.Request, into any) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r.Body, maxCommandBytes))
	if err == nil {
		err = json.Unmarshal(data, into)
	}
	if err != nil {
		return nil, NotDone(err.Error())
	}
	return data, nil
}

// reply answers with a result, or with a [Refusal] if there is an error.
func reply(w http.ResponseWriter, result any, err error) {
	if err == nil {
		answer(w, http.StatusOK, result)
		return
	}
	refusal := new(Refusal)
	if !errors.As(err, &refusal) {
		refusal = &Refusal{err.Error(), Indefinite}
	}
	answer(w, http.StatusServiceUnavailable, refusal)
}

func answer(w http.ResponseWriter, code int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has gone
}
