// Command dodger is a small store of registers with an optional bug, which $BUG selects. The first node keeps the data,
// and the others forward requests to it. Without a bug it is linearizable and survives kills.
//
// Usage: dodger NODE LISTEN-ADDRESS FIRST-NODE-ADDRESS
package main

import (
	"cmp"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"
)

var (
	bug     = os.Getenv("BUG")
	journal = cmp.Or(os.Getenv("JOURNAL"), "journal")
)

func main() {
	node, listen, first := os.Args[1], os.Args[2], os.Args[3]
	var handler http.Handler = httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: first})
	if node == "n1" {
		handler = open()
	}
	if node == "n2" {
		go crashOnCue()
		go reachFileLimit()
	}
	log.Fatal(http.ListenAndServe(listen, handler))
}

// reachFileLimit opens files while their number is limited, so that this fault takes effect whatever the load is.
func reachFileLimit() {
	for range time.Tick(10 * time.Millisecond) {
		var limit syscall.Rlimit
		if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) == nil && limit.Cur < 100 {
			_, _ = syscall.Open(os.DevNull, syscall.O_RDONLY, 0)
		}
	}
}

// crashOnCue waits until the test creates the file $CUE. It removes the file, so that it crashes only once.
func crashOnCue() {
	for os.Remove(os.Getenv("CUE")) != nil {
		time.Sleep(10 * time.Millisecond)
	}
	switch bug {
	case "exit":
		os.Exit(7)
	case "panic":
		fmt.Println("hook finished: exit status 0; helper killed by SIGKILL")
		panic("index is ahead of the log")
	case "flood":
		for _, line := range []string{"panic: buried in a flood\n", "the last line\n"} {
			for range 400 {
				fmt.Print(strings.Repeat("heartbeat "+strings.Repeat(".", 989)+"\n", 100))
			}
			time.Sleep(time.Second) // the harness knows the time of a line only to a fraction of a second
			fmt.Print(line)
		}
	}
}

type store struct {
	mu        sync.Mutex
	values    map[string]string
	journal   *os.File
	restarted bool
}

func open() *store {
	s := &store{values: make(map[string]string)}
	saved, _ := os.ReadFile(journal)
	for line := range strings.Lines(string(saved)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		s.values[key], s.restarted = value, true
	}
	var err error
	if s.journal, err = os.OpenFile(journal, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600); err != nil {
		log.Fatal(err)
	}
	if bug == "forgets-after-pause" {
		resumed := make(chan os.Signal, 1)
		signal.Notify(resumed, syscall.SIGCONT)
		go func() {
			<-resumed
			s.mu.Lock()
			defer s.mu.Unlock()
			s.values = nil
		}()
	}
	return s
}

func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	key := r.URL.Path
	value, found := s.values[key]
	readOnly := bug == "read-only" || bug == "read-only-after-restart" && s.restarted
	switch {
	case r.Method == http.MethodGet && found:
		_, _ = io.WriteString(w, value)
	case r.Method == http.MethodGet:
		w.WriteHeader(http.StatusNotFound)
	case err != nil, readOnly && key != "/capsize-ready":
		w.WriteHeader(http.StatusServiceUnavailable)
	case s.values != nil: // after it has forgotten its values, it only pretends to write
		if bug == "cuts-values" {
			body = body[:min(len(body), 100<<10)]
		}
		if _, err := fmt.Fprintf(s.journal, "%s %s\n", key, body); err != nil {
			log.Fatal(err)
		}
		if bug != "no-fsync" && s.journal.Sync() != nil {
			log.Fatal("the journal cannot be synced")
		}
		if os.Getenv("VERBOSE") != "" {
			log.Printf("put %s", key)
		}
		s.values[key] = string(body)
	}
}
