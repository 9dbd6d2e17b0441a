// Command primary is a store whose first node keeps all keys in files, and whose other nodes forward to it. The
// variable BUG breaks it: "forget" discards the files at each start, and "resolve-once" looks up the first node only at
// the start.
package main

import (
	"cmp"
	"errors"
	"flag"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"sync"
	"time"
)

func main() {
	listen, peer := flag.String("listen", "", ""), flag.String("peer", "", "")
	first, data := flag.String("first", "", "empty on the first node"), flag.String("data", "", "")
	flag.Parse()
	dir, _ := os.Getwd()
	log.Printf("user %d:%d in %s, home %s", os.Getuid(), os.Getgid(), dir, os.Getenv("HOME"))
	if os.Getenv("BUG") == "forget" {
		names, _ := filepath.Glob(filepath.Join(*data, "*"))
		for _, name := range names {
			_ = os.Remove(name)
		}
	}
	if err := os.MkdirAll(*data, 0o700); err != nil {
		log.Fatal(err)
	}
	if *first == "" {
		http.Handle("/", &store{dir: *data})
	} else {
		http.Handle("/", forwardTo(*first))
	}
	go func() { log.Fatal(http.ListenAndServe(*peer, nil)) }()
	log.Fatal(http.ListenAndServe(*listen, nil))
}

func forwardTo(address string) http.Handler {
	if os.Getenv("BUG") == "resolve-once" {
		resolved, err := net.ResolveTCPAddr("tcp", address)
		if err != nil {
			log.Fatal(err)
		}
		address = resolved.String()
	}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	dialer := &net.Dialer{Timeout: time.Second}
	proxy.Transport = &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}
	proxy.ErrorLog = log.New(io.Discard, "", 0)
	return proxy
}

type store struct {
	mu  sync.Mutex
	dir string
}

func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	value, err := io.ReadAll(r.Body)
	file := filepath.Join(s.dir, path.Base(r.URL.Path))
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil && r.Method == http.MethodPut {
		err = cmp.Or(os.WriteFile(file+".new", value, 0o600), os.Rename(file+".new", file))
	} else if err == nil {
		value, err = os.ReadFile(file)
	}
	switch {
	case errors.Is(err, os.ErrNotExist):
		http.NotFound(w, r)
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	default:
		_, _ = w.Write(value)
	}
}
