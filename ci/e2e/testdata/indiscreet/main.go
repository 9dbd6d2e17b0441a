// Command indiscreet is a store of one node that repeats its secrets wherever it can: in its log, in its errors, and in
// the panic with which it ends after some requests.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"sync"
)

func main() {
	listen := flag.String("listen", "", "address")
	password := flag.String("password", "", "a secret")
	flag.Parse()
	secrets := fmt.Sprint(*password, " ", os.Getenv("FIRST"), " ", os.Getenv("SECOND"), " ", os.Getenv("DB_TOKEN"))
	if len(os.Getenv("FIRST")) != len("planted-by-name") || len(os.Getenv("SECOND")) != len("planted-in-a-file") {
		log.Fatal("a reference was not expanded")
	}
	log.Print("starting with ", secrets)
	var mu sync.Mutex
	values := make(map[string]string)
	requests := 0
	log.Fatal(http.ListenAndServe(*listen, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		requests++
		switch {
		case requests == 40:
			fmt.Fprintln(os.Stderr, "panic: login", secrets, "was refused")
			os.Exit(2)
		case requests%9 == 0:
			http.Error(w, "cannot log in with "+secrets, http.StatusInternalServerError)
		case r.Method == http.MethodPut:
			values[r.URL.Path] = r.FormValue("value")
		default:
			io.WriteString(w, values[r.URL.Path])
		}
	})))
}
