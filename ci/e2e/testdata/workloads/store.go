package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
)

// This file is the state machine of every workload, as docs/client-programs.md describes it. The tests add it to the
// Raft of docs/examples/unchanged.

type request struct {
	Workload, F, Key string
	Value            any
	Args             struct {
		Lock  string
		Token float64
	}
}

var (
	cells       = make(map[string]any)
	collections = make(map[string][]any)
	numbers     = make(map[string]float64)
)

// execute applies a request of a client program, and returns the answer without its id.
func execute(line string) string {
	var r request
	check(json.Unmarshal([]byte(line), &r))
	r.Key = r.Workload + "/" + r.Key
	result, ok := perform(r)
	answer, err := json.Marshal(map[string]any{"type": map[bool]string{true: "ok", false: "refused"}[ok], "value": result})
	check(err)
	return string(answer)
}

func perform(r request) (result any, ok bool) {
	list, _ := r.Value.([]any)
	switch r.Workload {
	case "":
		if r.F == "cas" && cells[r.Key] != list[0] {
			return nil, false
		}
		return access(r), true
	case "set", "list-append", "queue", "g-set", "broadcast":
		return collect(r), true
	case "counter", "g-counter", "pn-counter":
		delta, _ := r.Value.(float64)
		numbers[r.Key] += delta
		if r.F == "add" {
			return nil, true
		}
		return numbers[r.Key], true
	case "unique-ids":
		numbers[r.Key]++
		return numbers[r.Key], true
	case "bank":
		return bank(r, list)
	case "lock":
		return lock(r)
	case "ranges":
		return ranges(r, list), true
	case "kafka", "list-transactions", "register-transactions":
		return steps(r, list), true
	}
	return r.Value, true
}

func access(r request) any {
	switch r.F {
	case "write":
		cells[r.Key] = r.Value
	case "cas":
		cells[r.Key] = r.Value.([]any)[1]
	default:
		return cells[r.Key]
	}
	return nil
}

func collect(r request) any {
	elements := collections[r.Key]
	switch {
	case r.F == "read":
		return elements
	case r.F != "dequeue":
		collections[r.Key] = append(elements, r.Value)
	case len(elements) > 0:
		collections[r.Key] = elements[1:]
		return elements[0]
	}
	return nil
}

func bank(r request, transfer []any) (any, bool) {
	account := func(number any) string { return fmt.Sprint(r.Key, "/", number) }
	if r.F == "read" {
		var balances []float64
		for number := range 5 {
			balances = append(balances, 100+numbers[account(number)])
		}
		return balances, true
	}
	amount := transfer[2].(float64)
	if 100+numbers[account(transfer[0])] < amount && os.Getenv("BUG") != "overdraft" {
		return nil, false
	}
	numbers[account(transfer[0])] -= amount
	numbers[account(transfer[1])] += amount
	return nil, true
}

func lock(r request) (any, bool) {
	switch r.F {
	case "read":
		return access(r), true
	case "acquire", "steal":
		if r.F == "acquire" && cells[r.Key] != nil {
			return nil, false
		}
		numbers[r.Key]++
		cells[r.Key] = numbers[r.Key]
		return numbers[r.Key], true
	}
	name := "lock/" + r.Args.Lock
	if cells[name] != r.Args.Token && os.Getenv("BUG") != "no-fencing" {
		return nil, false
	}
	if r.F == "release" {
		delete(cells, name)
		return nil, true
	}
	return access(r), true
}

func ranges(r request, pair []any) (found []any) {
	item := func(number any) string { return fmt.Sprint(r.Key, "/", number) }
	switch r.F {
	case "put":
		cells[item(pair[0])] = pair[1]
	case "delete":
		delete(cells, item(r.Value))
	default:
		for number := int(pair[0].(float64)); number < int(pair[1].(float64)); number++ {
			if r.F == "delete-range" {
				delete(cells, item(number))
			} else if value := cells[item(number)]; value != nil {
				found = append(found, []any{"r", strconv.Itoa(number), value})
			}
		}
	}
	return found
}

func steps(r request, all []any) (results []any) {
	for _, one := range all {
		step := one.([]any)
		key := r.Key + step[1].(string)
		add := func(result any) { results = append(results, []any{step[0], step[1], result}) }
		switch f := step[0]; {
		case f == "w", f == "commit":
			cells[key] = step[2]
			add(step[2])
		case f == "append":
			collections[key] = append(collections[key], step[2])
			add(step[2])
		case f == "send":
			collections[key] = append(collections[key], step[2])
			add([]any{len(collections[key]) - 1, step[2]})
		case f == "poll":
			const batch = 5
			from := int(step[2].(float64))
			for offset := from; offset < min(from+batch, len(collections[key])); offset++ {
				add([]any{offset, collections[key][offset]})
			}
		case r.Workload == "list-transactions":
			add(collections[key])
		default:
			add(cells[key])
		}
	}
	return results
}
