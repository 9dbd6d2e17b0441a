// Client is the client program for hraftd, which answers 500 without a text to every request that fails, whether or
// not it may still take effect. The program therefore asks a node whether it leads, before it sends anything else.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
)

type operation struct {
	ID    int64       `json:"id"`
	F     string      `json:"f"`
	Key   string      `json:"key"`
	Value json.Number `json:"value"`
	Stale bool        `json:"stale"`
}

type outcome struct {
	ID     int64       `json:"id"`
	Type   string      `json:"type"`
	Value  json.Number `json:"value,omitempty"`
	Leader string      `json:"leader,omitempty"`
	Error  string      `json:"error,omitempty"`
}

func main() {
	node := "http://" + os.Args[1]
	fmt.Println("ready")
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var op operation
		if err := in.Decode(&op); err != nil {
			return
		}
		result := perform(node, op)
		result.ID = op.ID
		if err := out.Encode(result); err != nil {
			return
		}
	}
}

func perform(node string, op operation) outcome {
	if op.Stale {
		return read(node, op.Key)
	}
	var status struct{ Me, Leader struct{ Address string } }
	if err := get(node+"/status", &status); err != nil {
		return outcome{Type: "not-sent", Error: err.Error()}
	}
	if status.Me.Address != status.Leader.Address {
		return outcome{Type: "not-leader", Leader: status.Leader.Address}
	}
	if op.F == "write" {
		return write(node, op.Key, op.Value.String())
	}
	// Every node answers reads from its own copy. After a write by the same node the copy is recent.
	if barrier := write(node, "read", ""); barrier.Type != "ok" {
		return barrier
	}
	return read(node, op.Key)
}

func write(node, key, value string) outcome {
	body, _ := json.Marshal(map[string]string{key: value}) // strings always encode
	answer, err := http.Post(node+"/key", "application/json", bytes.NewReader(body))
	if err != nil {
		return outcome{Type: "info", Error: err.Error()}
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.StatusCode != http.StatusOK {
		return outcome{Type: "info", Error: answer.Status}
	}
	return outcome{Type: "ok"}
}

func read(node, key string) outcome {
	var found map[string]string
	if err := get(node+"/key/"+key, &found); err != nil {
		return outcome{Type: "fail", Error: err.Error()}
	}
	return outcome{Type: "ok", Value: json.Number(found[key])}
}

func get(url string, result any) error {
	answer, err := http.Get(url)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	return json.NewDecoder(answer.Body).Decode(result)
}
