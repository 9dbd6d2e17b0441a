// Command node serves the store over HTTP.
package main

import (
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"strconv"

	"github.com/capsize-raft/capsize/ci/kinds/testdata/store"
)

func main() {
	address := flag.String("http", "", "the address for clients")
	bug := flag.String("bug", "", "the bug of the store")
	flag.Parse()
	_, firstStart := os.Stat("started")
	if err := os.WriteFile("started", nil, 0o600); err != nil {
		log.Fatal(err)
	}
	s, err := store.Open(*bug, firstStart == nil, os.Getenv("TOKEN"), os.Stdout)
	if err != nil {
		panic(err)
	}
	http.HandleFunc("GET /{key}", func(w http.ResponseWriter, r *http.Request) {
		if value, found := s.Get(r.PathValue("key")); found {
			fmt.Fprint(w, value)
		}
	})
	http.HandleFunc("PUT /{key}", func(w http.ResponseWriter, r *http.Request) {
		value, err := strconv.ParseInt(r.FormValue("value"), 10, 64)
		if err == nil {
			err = s.Put(r.PathValue("key"), value)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	log.Fatal(http.ListenAndServe(*address, nil))
}
