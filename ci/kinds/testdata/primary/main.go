// Primary is a store whose first member serves all requests. The other members forward requests to it, and copy its
// state now and then, so they lag. It can be restored and rebuilt, and then starts its term and its index again.
package main

import (
	"encoding/json"
	"flag"
	"io"
	"log"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

var (
	name    = flag.String("name", "", "of this node")
	listen  = flag.String("listen", "", "address")
	peers   = flag.String("peers", "", "name=address of all nodes, separated by commas")
	join    = flag.String("join", "", "the node from which a new member copies the state")
	alone   = flag.Bool("alone", false, "become the only member")
	restore = flag.String("restore", "", "make the data from this backup, and exit")
	bug     = flag.String("bug", "none", "forgets: an emergency loses the last two writes; hangs: nothing serves after it")
)

type entry struct{ Value, Revision int64 }

type member struct {
	Node string
	ID   int64
}

// state is all that a node stores.
type state struct {
	Index   int64
	Values  map[string]entry
	Members []member // the first one is the primary
	Hangs   bool
}

type server struct {
	addresses map[string]string

	mu sync.Mutex
	state
}

func main() {
	flag.Parse()
	s := &server{addresses: make(map[string]string), state: state{Values: make(map[string]entry)}}
	var founders []member
	for i, peer := range strings.Split(*peers, ",") {
		node, address, _ := strings.Cut(peer, "=")
		s.addresses[node] = address
		founders = append(founders, member{node, int64(i + 1)})
	}
	if *restore != "" {
		check(s.read(*restore))
		s.startAgain(append(s.Members[1:], s.Members[0])) // another node leads the same term
		return
	}
	switch err := s.read("data/state"); {
	case err != nil && *join != "":
		s.Members = []member{{Node: *join}}
	case err != nil:
		s.Members = founders
	case *alone:
		s.startAgain([]member{{*name, 1}})
	}
	if s.primary() == *name {
		log.Print("leads term 1")
	}
	go s.follow()
	http.HandleFunc("GET /status", s.local(func(*http.Request) any {
		return map[string]any{"leads": s.Members[0].Node == *name, "term": 1, "at": s.Index, "digest": len(s.Values)}
	}))
	http.HandleFunc("GET /state", s.local(func(*http.Request) any { return s.state }))
	http.HandleFunc("GET /kv/{key}", s.onPrimary(s.get))
	http.HandleFunc("PUT /kv/{key}", s.onPrimary(s.put))
	http.HandleFunc("POST /load", s.onPrimary(s.load))
	http.HandleFunc("POST /members/{node}", s.onPrimary(s.addMember))
	http.HandleFunc("DELETE /members/{node}", s.onPrimary(s.removeMember))
	check(http.ListenAndServe(*listen, nil))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func (s *server) read(file string) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, &s.state)
}

func (s *server) save() {
	data, err := json.Marshal(s.state)
	check(err)
	check(os.MkdirAll("data", 0o755))
	check(os.WriteFile("data/next", data, 0o644))
	check(os.Rename("data/next", "data/state"))
}

// startAgain begins a new cluster with the present values.
func (s *server) startAgain(members []member) {
	if *bug == "forgets" {
		maps.DeleteFunc(s.Values, func(_ string, e entry) bool { return e.Revision > s.Index-2 })
	}
	s.Hangs = *bug == "hangs"
	s.Index = 1
	s.Members = members
	s.save()
}

func (s *server) primary() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Members[0].Node
}

// follow copies the state of the primary.
func (s *server) follow() {
	for s.primary() != *name {
		response, err := http.Get("http://" + s.addresses[s.primary()] + "/state")
		if err == nil {
			var copied state
			if json.NewDecoder(response.Body).Decode(&copied) == nil {
				s.mu.Lock()
				s.state = copied
				s.save()
				s.mu.Unlock()
			}
			response.Body.Close()
		}
		time.Sleep(200 * time.Millisecond)
	}
}

func (s *server) local(answer func(*http.Request) any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.Hangs {
			http.Error(w, "still recovering", http.StatusServiceUnavailable)
			return
		}
		json.NewEncoder(w).Encode(answer(r))
	}
}

func (s *server) onPrimary(answer func(*http.Request) any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if s.primary() == *name {
			s.local(answer)(w, r)
			return
		}
		forward, _ := http.NewRequest(r.Method, "http://"+s.addresses[s.primary()]+r.URL.Path, r.Body)
		response, err := http.DefaultClient.Do(forward)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer response.Body.Close()
		w.WriteHeader(response.StatusCode)
		io.Copy(w, response.Body)
	}
}

func (s *server) get(r *http.Request) any {
	if e, found := s.Values[r.PathValue("key")]; found {
		return e
	}
	return "missing"
}

func (s *server) put(r *http.Request) any {
	var value int64
	if err := json.NewDecoder(r.Body).Decode(&value); err != nil {
		return err.Error()
	}
	s.Index++
	s.Values[r.PathValue("key")] = entry{value, s.Index}
	s.save()
	return entry{value, s.Index}
}

func (s *server) load(r *http.Request) any {
	var backup state
	check(json.NewDecoder(r.Body).Decode(&backup))
	members := s.Members
	s.state = backup
	s.startAgain(members)
	return "loaded"
}

func (s *server) addMember(r *http.Request) any {
	s.removeMember(r)
	s.Members = append(s.Members, member{r.PathValue("node"), s.Members[len(s.Members)-1].ID + 1})
	s.save()
	return "added"
}

func (s *server) removeMember(r *http.Request) any {
	s.Members = slices.DeleteFunc(s.Members, func(m member) bool { return m.Node == r.PathValue("node") })
	s.save()
	return "removed"
}
