package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// raftnode is the reference node with etcd's settings: a heartbeat every 100 ms, and election time-outs of at
// least 1 s.
type raftnode struct {
	program string
	trace   bool
	groups  int  // of Raft; 0 means 1
	ownTick bool // it has its own default timing instead, with twice as many heartbeats
}

func (r raftnode) name() string {
	if r.groups > 1 {
		return fmt.Sprintf("raftnode, %d groups", r.groups)
	}
	return "raftnode"
}

func (r raftnode) command(members []member, self int, dir string) []string {
	var list []string
	for _, m := range members {
		list = append(list, m.name+"="+m.peer)
	}
	me := members[self]
	argv := []string{
		r.program, "--name", me.name, "--data", dir, "--peers", strings.Join(list, ","),
		"--listen-client", me.client, "--listen-peer", me.peer, "--cluster-id", "capsize-bench",
	}
	if !r.ownTick {
		argv = append(argv, "--tick", "100ms", "--heartbeat-ticks", "1", "--election-ticks", "10")
	}
	if r.groups > 1 {
		argv = append(argv, "--groups", strconv.Itoa(r.groups))
	}
	if r.trace {
		argv = append(argv, "--trace", dir+".trace")
	}
	return argv
}

func (raftnode) leads(ctx context.Context, address string) (bool, error) {
	status, err := statusAt(ctx, "http://"+address+"/v1/status")
	return status.Role == "leader", err
}

// status is what the reference node or the node on dragonboat reports of itself, or of one of its groups.
type status struct {
	Role   string   `json:"role"`
	Leads  bool     `json:"leads"`
	Leader string   `json:"leader"`
	Groups []status `json:"groups"`
}

func statusAt(ctx context.Context, url string) (s status, err error) {
	body, err := get(ctx, url)
	if err != nil {
		return s, err
	}
	if err := json.Unmarshal(body, &s); err != nil {
		return s, fmt.Errorf("status of %s: %w", url, err)
	}
	return s, nil
}

func get(ctx context.Context, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	return exchange(http.DefaultClient, request)
}

// ready waits for a leader of each group on the member that the group prefers, because a transfer refuses puts.
func (r raftnode) ready(ctx context.Context, members []member, self int) error {
	status, err := statusAt(ctx, "http://"+members[self].client+"/v1/status")
	for i, group := range status.Groups {
		if want := members[i%len(members)].name; group.Leader != want {
			return fmt.Errorf("the leader of group %d is %q, want %s", i, group.Leader, want)
		}
	}
	return err
}

func (raftnode) connect(_ context.Context, addresses []string, clients, _ int) ([]put, func(), error) {
	return connectHTTP(addresses, clients, func(key, value string) (method, path, body string) {
		return http.MethodPut, "/v1/kv/" + key, `{"value":"` + value + `"}`
	})
}

// connectHTTP gives each client its own persistent connection, since HTTP/1.1 carries one request at a time.
func connectHTTP(
	addresses []string, clients int, encode func(key, value string) (method, path, body string),
) ([]put, func(), error) {
	transports := make([]*http.Transport, clients)
	puts := make([]put, clients)
	for i := range puts {
		transports[i] = &http.Transport{MaxIdleConnsPerHost: 1, DisableCompression: true}
		client := &http.Client{Transport: transports[i]}
		url := "http://" + addresses[i%len(addresses)]
		puts[i] = func(ctx context.Context, key, value string) error {
			method, path, body := encode(key, value)
			request, err := http.NewRequestWithContext(ctx, method, url+path, strings.NewReader(body))
			if err != nil {
				return err
			}
			_, err = exchange(client, request)
			return err
		}
	}
	return puts, func() {
		for _, t := range transports {
			t.CloseIdleConnections()
		}
	}, nil
}

// maxAnswerBytes limits an answer. The longest is the status of many groups.
const maxAnswerBytes = 4 << 20

// exchange sends a request and reads the whole answer, so that the connection can be reused.
func exchange(client *http.Client, request *http.Request) ([]byte, error) {
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }() // read to its end
	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswerBytes))
	if err != nil {
		return nil, fmt.Errorf("%s %s: read the answer: %w", request.Method, request.URL, err)
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s %s: %s: %s", request.Method, request.URL, response.Status, body)
	}
	return body, nil
}
