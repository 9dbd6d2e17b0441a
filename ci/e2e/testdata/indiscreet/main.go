// Command indiscreet is a store of one node that repeats its secrets wherever it can: in its log, its errors, its data
// and the panic with which it ends after some requests.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
)

func main() {
	listen := flag.String("listen", "", "address")
	password := flag.String("password", "", "a secret")
	flag.Parse()
	all := []string{*password, os.Getenv("FIRST"), os.Getenv("SECOND"), os.Getenv("DB_TOKEN")}
	for _, secret := range all {
		if !strings.HasPrefix(secret, "planted") {
			log.Fatal("a reference was not expanded")
		}
	}
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if strings.Contains(name, "CAPSIZE") || name == "JOB_TOKEN" || name == "PLANTED" {
			log.Fatal("it has inherited ", variable)
		}
	}
	config, err := os.ReadFile("store.conf")
	if err != nil {
		log.Fatal(err)
	}
	secrets := strings.Join(append(all, strings.Fields(string(config))...), " ")
	everything := fmt.Sprint(os.Args, os.Environ())
	log.Print("starting with ", secrets)
	log.Printf("%+q %s %+q", everything, url.QueryEscape(everything), fmt.Sprintf("%+q", everything))
	notes, _ := json.Marshal(map[string]string{"note": everything})
	if err := os.WriteFile("notes.jsonl", notes, 0o644); err != nil {
		log.Fatal(err)
	}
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
			log.Print(r.URL, r.Header)
			sent := fmt.Sprint(r.Header["Authorization"], r.URL.RawQuery)
			http.Error(w, "cannot log in with "+secrets+sent, http.StatusInternalServerError)
		case r.Method == http.MethodPut:
			values[r.URL.Path] = r.FormValue("value")
		default:
			io.WriteString(w, values[r.URL.Path])
		}
	})))
}
