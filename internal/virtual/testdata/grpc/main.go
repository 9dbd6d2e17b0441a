// Store is a gRPC server on one node. It stores whole messages under a key from the metadata, so it needs no library.
package main

import (
	"cmp"
	"flag"
	"io"
	"log"
	"net/http"
	"sync"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:8000", "the address for clients")
	forget := flag.Bool("forget", false, "delete a value when it is read")
	flag.Parse()
	var mu sync.Mutex
	messages := make(map[string]string)
	http.HandleFunc("/Store/{method}", func(w http.ResponseWriter, r *http.Request) {
		message, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		key := r.Header.Get("key")
		mu.Lock()
		stored := messages[key]
		if r.PathValue("method") == "Put" {
			messages[key] = string(message)
		} else if *forget {
			delete(messages, key)
		}
		mu.Unlock()
		const emptyMessage = "\x00\x00\x00\x00\x00"
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
		io.WriteString(w, cmp.Or(stored, emptyMessage))
	})
	server := &http.Server{Addr: *listen, Protocols: new(http.Protocols)}
	server.Protocols.SetUnencryptedHTTP2(true)
	log.Fatal(server.ListenAndServe())
}
