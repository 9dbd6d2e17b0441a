package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// document is the value of a key, on which the workloads other than registers work.
type document struct {
	Elements []any
	// Number is a sum, the last identifier, or the last token of a lock.
	Number  int
	Owner   any
	Moved   [5]int
	Lists   map[string][]any
	Offsets map[string]any
}

// operate performs the operation of a request to /op/WORKLOAD/F/KEY, by reading its document and swapping it.
func operate(x *exchange) {
	parts := strings.SplitN(x.request.URL.Path, "/", 5)
	workload, f, path := parts[2], parts[3], "/v1/kv/document-"+parts[4]
	for {
		var found struct {
			Value       string
			ModRevision uint64
		}
		if !ask(http.MethodGet, path, nil, &found) {
			x.refuse("the read has failed")
			return
		}
		d := document{Lists: map[string][]any{}, Offsets: map[string]any{}}
		expected := map[string]any{"absent": true}
		if found.Value != "" {
			must(0, json.Unmarshal([]byte(found.Value), &d))
			expected = map[string]any{"modRevision": found.ModRevision}
		}
		before := string(must(json.Marshal(d)))
		var argument any
		must(0, json.Unmarshal(x.content, &argument))
		result, ok := d.apply(workload, f, argument)
		if !ok {
			x.reply(http.StatusConflict, map[string]string{"error": "refused"})
			return
		}
		if changed := string(must(json.Marshal(d))); changed != before && !isForgotten(f) {
			swap := must(json.Marshal(map[string]any{"expected": expected, "value": changed}))
			x.response.StatusCode, x.body = call(*nodeAddress, http.MethodPost, path+"/cas", swap)
			if x.response.StatusCode == http.StatusConflict {
				continue
			}
			if !x.isOK() {
				return
			}
		}
		x.reply(http.StatusOK, map[string]any{"value": result})
		return
	}
}

// apply returns the result of an operation, and reports whether its condition holds.
func (d *document) apply(workload, f string, argument any) (any, bool) {
	switch strings.TrimPrefix(workload, "g-") + " " + f {
	case "set add":
		d.Elements = append(d.Elements, argument)
	case "set read":
		return append([]any{}, d.Elements...), true
	case "counter add":
		d.Number += int(argument.(float64))
	case "counter read":
		return d.Number, true
	case "unique-ids generate":
		d.Number++
		return d.Number, true
	case "plain-lock acquire":
		isFree := d.Owner == nil || *bugName == "ignores-owner" && isDue()
		d.Owner = argument
		d.Number++
		return d.Number, isFree
	case "plain-lock release":
		isOwner := d.Owner == argument
		d.Owner = nil
		return nil, isOwner
	case "bank transfer":
		transfer := argument.([]any)
		from, to, amount := int(transfer[0].(float64)), int(transfer[1].(float64)), int(transfer[2].(float64))
		d.Moved[from] -= amount
		d.Moved[to] += amount
		return nil, d.Moved[from] >= -100
	case "bank read":
		balances := d.Moved
		for i := range balances {
			balances[i] += 100
		}
		return balances, true
	case "echo echo":
		return argument, true
	case "list-transactions txn":
		return lists.Map(argument.([]any), func(step any) any { return d.step(step.([]any))[0].([]any)[2] }), true
	default:
		results := []any{}
		for _, step := range argument.([]any) {
			results = append(results, d.step(step.([]any))...)
		}
		return results, true
	}
	return nil, true
}

// step returns the results of one step of a transaction, or of an operation on a log.
func (d *document) step(step []any) (results []any) {
	f, key, value := step[0], step[1].(string), step[2]
	list := d.Lists[key]
	switch f {
	case "append":
		d.Lists[key] = append(list, value)
	case "r":
		value = slices.Concat([]any{}, list)
	case "send":
		d.Lists[key] = append(list, value)
		value = []any{len(list), value}
	case "poll":
		for offset := int(value.(float64)); offset < len(list); offset++ {
			results = append(results, []any{f, key, []any{offset, list[offset]}})
		}
		return results
	case "commit":
		committed, _ := d.Offsets[key].(float64) // A new log has no offset.
		d.Offsets[key] = max(committed, value.(float64))
	case "assign":
		if value = d.Offsets[key]; value == nil {
			return nil
		}
	}
	return []any{[]any{f, key, value}}
}

// runClient is the client program for the workloads that a system file cannot describe by requests.
func runClient() {
	fmt.Println("ready")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var op struct {
			ID               int
			Workload, F, Key string
			Value            json.RawMessage
		}
		must(0, json.Unmarshal(lines.Bytes(), &op))
		code, body := call(*clientOf, http.MethodPost, "/op/"+op.Workload+"/"+op.F+"/"+op.Key+"?program", op.Value)
		answer := map[string]any{"id": op.ID, "type": "info"}
		switch {
		case code == http.StatusOK && json.Unmarshal(body, &answer) == nil:
			answer["type"] = "ok"
		case code == http.StatusConflict:
			answer["type"] = "refused"
		}
		fmt.Println(string(must(json.Marshal(answer))))
	}
}
