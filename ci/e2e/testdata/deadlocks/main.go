// Command deadlocks is a store on one node that never releases its lock after a pause.
package main

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

var (
	mu     sync.Mutex
	values = make(map[string][]byte)
)

func serveKey(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	mu.Lock()
	defer mu.Unlock()
	if r.Method == http.MethodPut {
		values[r.URL.Path] = body
	} else if value, found := values[r.URL.Path]; found {
		fmt.Fprintf(w, "%s", value)
	} else {
		http.NotFound(w, r)
	}
}

func main() {
	resumed := make(chan os.Signal, 1)
	signal.Notify(resumed, syscall.SIGCONT)
	go func() {
		<-resumed
		fmt.Println("\x1b[33mWARN\x1b[0m resumed after a pause")
		mu.Lock()
	}()
	log.Fatal(http.ListenAndServe(os.Args[1], http.HandlerFunc(serveKey)))
}
