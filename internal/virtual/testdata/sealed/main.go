// Command sealed is a store of one node with the habits of particular servers. It needs its data directory to exist,
// and another flag for its first start. It gives out a token and a key when it is initialised, is sealed after each
// restart, and swaps only by version. With the argument "audit" it is a check that reads a run directory.
package main

import (
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

type entry struct {
	Value   string `json:"value"`
	Version int    `json:"version"`
}

var (
	create = flag.Bool("create", false, "create the store, which must not exist")
	listen = flag.String("listen", "", "address for clients")
	delay  = flag.Duration("delay", 0, "how long the start and a compaction take")
	leak   = flag.Bool("leak", false, "log a line that the audit reports")

	mu    sync.Mutex // guards the rest
	state struct {
		Key, Token string
		Entries    map[string]entry
	}
	unsealed, readOnly bool
)

const path = "data/store.json"

func main() {
	flag.Parse()
	if flag.Arg(0) == "audit" {
		audit(flag.Arg(1))
		return
	}
	time.Sleep(*delay)
	data, err := os.ReadFile(path)
	if *create != os.IsNotExist(err) {
		log.Fatalf("-create is %t, but reading the store gives the error %v", *create, err)
	}
	state.Entries = make(map[string]entry)
	if *create {
		save()
	} else {
		check(json.Unmarshal(data, &state))
	}
	if *leak {
		log.Print("leaked a session")
	}
	handle("POST /init", func(*http.Request, string) (int, any) {
		state.Key, state.Token, unsealed = rand.Text(), rand.Text(), true
		save()
		log.Print("initialised for ", state.Token)
		return http.StatusOK, map[string]any{"keys": []string{state.Key}, "token": state.Token}
	})
	handle("POST /unseal", func(_ *http.Request, body string) (int, any) {
		unsealed = unsealed || body == state.Key
		return http.StatusOK, unsealed
	})
	handle("POST /drain", authorized(func(*http.Request, string) (int, any) {
		log.Print("drained")
		return http.StatusOK, nil
	}))
	handle("PUT /read-only", authorized(func(_ *http.Request, body string) (int, any) {
		readOnly = body == "true"
		log.Print("read-only: ", readOnly)
		return http.StatusOK, nil
	}))
	handle("/kv/{key}", authorized(serveKey))
	http.HandleFunc("POST /compact", func(http.ResponseWriter, *http.Request) { time.Sleep(*delay) })
	check(http.ListenAndServe(*listen, nil))
}

type handler func(r *http.Request, body string) (status int, answer any)

func handle(pattern string, h handler) {
	http.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		status, answer := h(r, string(body))
		mu.Unlock()
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(answer)
	})
}

func authorized(h handler) handler {
	return func(r *http.Request, body string) (int, any) {
		if !unsealed || r.Header.Get("X-Token") != state.Token {
			return http.StatusForbidden, "sealed, or a wrong token"
		}
		return h(r, body)
	}
}

func serveKey(r *http.Request, body string) (int, any) {
	key, version := r.PathValue("key"), r.URL.Query().Get("version")
	present, exists := state.Entries[key]
	switch {
	case r.Method == http.MethodGet && !exists:
		return http.StatusNotFound, nil
	case r.Method == http.MethodGet:
		return http.StatusOK, present
	case readOnly:
		return http.StatusServiceUnavailable, "read-only"
	case version != "" && version != fmt.Sprint(present.Version):
		return http.StatusPreconditionFailed, nil
	}
	state.Entries[key] = entry{body, present.Version + 1}
	save()
	return http.StatusOK, nil
}

func save() {
	file, err := os.Create(path + ".new")
	check(err)
	check(json.NewEncoder(file).Encode(state))
	check(file.Sync())
	check(file.Close())
	check(os.Rename(path+".new", path))
	dir, err := os.Open("data")
	check(err)
	check(dir.Sync())
	check(dir.Close())
}

func audit(run string) {
	text, err := os.ReadFile(filepath.Join(run, "nodes", "n1", "db.log"))
	check(err)
	if strings.Contains(string(text), "leaked") {
		fmt.Println("n1 has leaked a session")
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
