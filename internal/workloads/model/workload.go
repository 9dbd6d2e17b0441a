package model

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/usertext"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/workloads"
)

// Workload is the workload "model", which sends the changes and the reads of a system file.
type Workload struct {
	model *Model
	// requests has the requests that the model judges, and names has their names in order.
	requests map[string]declared.Request
	names    []string
}

// New returns the workload of a model and the requests of its system file.
func New(source declared.Source, all []declared.Request) (*Workload, error) {
	if source.File == "" {
		return nil, errors.New("it needs the key model in a system file (docs/models.md)")
	}
	m, err := Compile(source)
	if err != nil {
		return nil, err
	}
	requests, err := m.covered(all)
	return &Workload{model: m, requests: requests, names: slices.Sorted(maps.Keys(requests))}, err
}

// Name is "model".
func (*Workload) Name() string { return declared.Model }

// Fits accepts the clients of a system file.
func (*Workload) Fits(client any) error {
	if _, sends := client.(declared.ModelClient); !sends {
		return errors.New("the workload model needs client.changes in a system file")
	}
	return nil
}

// Checkers returns the checker of the model.
func (w *Workload) Checkers(limits checkers.Limits) []checkers.Checker {
	return []checkers.Checker{Checker{w.model, limits}}
}

// operationOf returns the operation that sends a request. Only a change that has a place for it gets the value.
func operationOf(r declared.Request, key string, value int64, args jsontext.Value) workloads.Op {
	x := histories.Exchange{Request: r.Name, Args: args}
	f := declared.Change
	switch {
	case r.IsRead:
		f = declared.Read
	case r.UsesValue:
		x.Value = strconv.AppendInt(nil, value, 10)
	}
	return workloads.Op{F: f, Key: key, Value: x.AsValue()}
}

// Perform sends a request once. Each answer that has a meaning is a result, because only the model can tell whether a
// refusal is right.
func (w *Workload) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	x, isExchange := (&histories.Operation{Input: op.Value}).Exchange()
	switch {
	case !isExchange:
		// The caller only wants to know whether the node serves.
		return client.(workloads.ByName).PerformByName(ctx, declared.Application, op.F, op.Key, op.Value)
	case x.Mistake != "":
		return histories.Reply{}, histories.Definite(errors.New(x.Mistake))
	}
	value, _ := strconv.ParseInt(string(x.Value), 10, 64) // It is 0 for a request without a value.
	var args map[string]jsontext.Value
	_ = json.Unmarshal(x.Args, &args) // It stays nil for a request without arguments.
	answer, err := client.(declared.ModelClient).SendWith(ctx, x.Request, op.Key, value, args)
	if err != nil {
		return histories.Reply{}, err
	}
	result := histories.Exchange{Result: histories.NotFound, Answer: asJSON(answer.Data)}
	switch {
	case answer.Found:
		result.Result = histories.Succeeded
	case answer.IsRefused:
		result.Result = histories.WasRefused
	}
	return histories.Reply{Value: result.AsValue()}, nil
}

// asJSON returns the body of an answer without its secrets. One that is not JSON becomes a string.
func asJSON(body []byte) jsontext.Value {
	text := strings.TrimSpace(strings.TrimPrefix(secrets.Hide(string(usertext.SpellInvalid(body))), "\uFEFF"))
	if text == "" {
		return nil
	}
	if value := jsontext.Value(text); value.IsValid(jsontext.AllowDuplicateNames(true)) {
		return value
	}
	quoted, _ := json.Marshal(text, jsontext.AllowInvalidUTF8(true)) // A string cannot fail.
	return quoted
}
