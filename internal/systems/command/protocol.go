package command

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/systems"
)

// This file has the operations of a client program, which docs/client-programs.md describes.

// Get reads a key.
func (c *programClient) Get(ctx context.Context, key string) (histories.Reply, error) {
	return c.perform(ctx, request{F: "read", Key: key})
}

// GetStale reads a key and accepts a stale value.
func (c *programClient) GetStale(ctx context.Context, key string) (histories.Reply, error) {
	return c.perform(ctx, request{F: "read", Key: key, Stale: true})
}

// Put writes a key.
func (c *programClient) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	return c.perform(ctx, request{F: "write", Key: key, Value: written(ctx, value)})
}

// CompareAndSwap replaces a key's value if it is the expected one.
func (c *programClient) CompareAndSwap(
	ctx context.Context, key string, expected, replacement int64,
) (histories.Reply, error) {
	return c.perform(ctx, request{F: "cas", Key: key, Value: []any{written(ctx, expected), written(ctx, replacement)}})
}

// PerformsAll reports whether the file lists the workload.
func (c *programClient) PerformsAll(workload string) bool {
	return c.spec.Client.declares(workload) || workload == watchWorkload && c.spec.Watches()
}

// PerformByName sends an operation to the program and returns its answer.
func (c *programClient) PerformByName(
	ctx context.Context, workload, f, key string, value histories.Value,
) (histories.Reply, error) {
	switch {
	case workload == watchWorkload && c.spec.Watches():
		return performOnSpace(ctx, c, f, key, value)
	case workload == declared.Application:
		return c.own().perform(ctx, f, key, value)
	case workload == declared.PlainLock:
		return c.system.performOnPlainLock(ctx, c.sendToLock, f, key, value)
	}
	r := request{Workload: workload, F: f, Key: key, Value: value}
	if workload == lockWorkload {
		return c.performOnLock(ctx, r)
	}
	return c.perform(ctx, r)
}

// errOldToken ends the error of an operation under a lock that the program has refused.
var errOldToken = errors.New("is not the newest")

// performOnLock keeps the fencing tokens for the program, because a client has one program for each node.
func (c *programClient) performOnLock(ctx context.Context, r request) (histories.Reply, error) {
	switch r.F {
	case "read":
		return c.perform(ctx, r)
	case "acquire", "steal":
		reply, err := c.perform(ctx, r)
		if err != nil && r.F == "steal" && c.omitted.hasOnlyFailed(r) {
			return reply, fmt.Errorf("%s. %w", lockNeeds(r.F), err)
		}
		if err != nil {
			return reply, err
		}
		token, _ := reply.Value.Int()
		if c.tokens == nil {
			c.tokens = make(map[string]int64)
		}
		c.tokens[r.Key] = cmp.Or(reply.Revision, token)
		return histories.Reply{Revision: c.tokens[r.Key]}, nil
	}
	lock := strings.Replace(r.Key, "locked-", "lock-", 1)
	r.Args = map[string]any{"lock": lock, "token": c.tokens[lock]}
	reply, err := c.perform(ctx, r)
	if errors.As(err, new(*histories.Refusal)) { // the checkers would take that for a comparison of the value
		err = histories.Definite(fmt.Errorf("the token %d of %s %w", c.tokens[lock], lock, errOldToken))
	}
	return reply, err
}

// takeTokens is the capability Continue.
func (c *programClient) takeTokens(previous systems.KV) {
	if other, is := previous.(*programClient); is {
		c.tokens = other.tokens
	}
}

// programResults has what the operations return that requests cannot describe. The workload of registers has no name.
var programResults = map[string]map[string]result{
	"":            {"read": number},
	"bank":        {"read": list},
	"ranges":      {"range": entries},
	kafkaWorkload: {"send": entries, "poll": entries, "assign": entries},
	lockWorkload:  {"read": number},
	"g-set":       {"read": list},
	"broadcast":   {"read": list},
	"g-counter":   {"read": number},
	"pn-counter":  {"read": number},
	"echo":        {"echo": number},
}

// answerValue decodes the value in an answer, which may be absent. A number may be text.
func answerValue(r request, text json.RawMessage) (value histories.Value, err error) {
	if text == nil || r.Workload == declared.Application || r.Workload == declared.PlainLock { // these take any JSON
		return histories.Nil, nil
	}
	var large string
	if r.Workload == "" && json.Unmarshal(text, &large) == nil {
		if n, err := payload.Decode(large); err == nil {
			return histories.Int(n), nil
		}
	}
	err = json.Unmarshal(text, &value)
	if err != nil && r.Workload == lockWorkload && r.F != "read" {
		_, err = parseToken(string(text))
	}
	return withNumbers(value), err
}

// withNumbers replaces the texts in a value that are integers in their usual form.
func withNumbers(value histories.Value) histories.Value {
	number := func(word int64) int64 {
		text, _ := histories.TextOf(word)
		if n, err := strconv.ParseInt(text, 10, 64); err == nil && strconv.FormatInt(n, 10) == text {
			return n
		}
		return word
	}
	if n, is := value.Int(); is {
		return histories.Int(number(n))
	}
	if elements, is := value.Ints(); is {
		elements = slices.Clone(elements)
		for i := range elements {
			elements[i] = number(elements[i])
		}
		return histories.Ints(elements...)
	}
	steps, is := value.Micros()
	if !is {
		return value
	}
	steps = slices.Clone(steps)
	for i := range steps {
		steps[i].Value = withNumbers(steps[i].Value)
	}
	return histories.Micros(steps...)
}

// resultOf returns the result of an operation that has succeeded. A value of the wrong type is a mistake of the
// program, for which the checkers would accuse the system.
func resultOf(r request, value histories.Value) (histories.Value, error) {
	returns, known := resultKind(r)
	_, isNumber := value.Int()
	_, isList := value.Elements()
	_, hasSteps := value.Micros()
	switch {
	case !known:
	case returns == number && !isNumber && !value.IsNil():
		return value, errors.New("want a number as the value, or null")
	case returns == list && !isList:
		return value, errors.New("want a list of numbers as the value")
	case returns == entries && value.IsNil():
		return histories.Micros(), nil
	case (returns == entries || returns == numbers || returns == lists) && !hasSteps:
		return value, errors.New("want a list of [name, key, value] as the value")
	}
	return value, nil
}

// resultKind returns what an operation returns, if that is known.
func resultKind(r request) (returns result, known bool) {
	returns, known = operations[r.Workload][r.F]
	if !known {
		returns, known = programResults[r.Workload][r.F]
	}
	return returns, known
}
