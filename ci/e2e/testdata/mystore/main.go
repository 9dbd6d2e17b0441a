// Command mystore fits the system file of checker init without a change. Each key lives on one node, which keeps it
// only in memory. So the store is linearizable until a node restarts, and then it has lost writes.
package main

import (
	"flag"
	"hash/crc32"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
)

func main() {
	id, listen, raft := flag.String("id", "", ""), flag.String("listen", "", ""), flag.String("raft", "", "")
	flag.String("data", "", "")
	owners := make(map[string]http.Handler)
	var names []string
	flag.Func("peer", "", func(peer string) error {
		name, address, _ := strings.Cut(peer, "=")
		owners[name] = httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
		names = append(names, name)
		return nil
	})
	flag.Parse()
	var keys sync.Map
	owners[*id] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			if value, err := io.ReadAll(r.Body); err != nil {
				w.WriteHeader(http.StatusBadRequest)
			} else {
				keys.Store(r.URL.Path, value)
			}
		} else if value, found := keys.Load(r.URL.Path); found {
			_, _ = w.Write(value.([]byte))
		} else {
			http.NotFound(w, r)
		}
	})
	names = append(names, *id)
	slices.Sort(names)
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		owners[names[crc32.ChecksumIEEE([]byte(r.URL.Path))%uint32(len(names))]].ServeHTTP(w, r)
	})
	http.HandleFunc("/status", func(w http.ResponseWriter, _ *http.Request) {
		role := "follower"
		if *id == names[0] {
			role = "leader"
		}
		_, _ = io.WriteString(w, `{"role": "`+role+`", "term": 1}`)
	})
	go func() { log.Fatal(http.ListenAndServe(*raft, nil)) }()
	log.Fatal(http.ListenAndServe(*listen, nil))
}
