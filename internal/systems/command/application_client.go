package command

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/systems/web"
)

// ownClient sends the requests of an application to one node.
type ownClient struct {
	system  *System
	cluster clusters.Cluster
	node    string
	web     *web.Client    // nil: that of the system
	program *programClient // nil: the file has none
}

func (c *client) own() ownClient {
	return ownClient{system: c.system, cluster: c.cluster, node: c.node, web: c.web}
}

func (c *programClient) own() ownClient {
	return ownClient{system: c.system, cluster: c.cluster, node: c.node, program: c}
}

// Send implements [declared.Client].
func (c *client) Send(ctx context.Context, name, key string, value int64) (declared.Answer, error) {
	return c.own().send(ctx, name, key, value)
}

// Send implements [declared.Client].
func (c *programClient) Send(ctx context.Context, name, key string, value int64) (declared.Answer, error) {
	return c.own().send(ctx, name, key, value)
}

// SendWith implements [declared.ModelClient].
func (c *client) SendWith(
	ctx context.Context, name, key string, value int64, args map[string]jsontext.Value,
) (declared.Answer, error) {
	return c.own().sendWith(ctx, name, key, value, args)
}

// SendWith implements [declared.ModelClient].
func (c *programClient) SendWith(
	ctx context.Context, name, key string, value int64, args map[string]jsontext.Value,
) (declared.Answer, error) {
	return c.own().sendWith(ctx, name, key, value, args)
}

// CopyKept implements [declared.Keeper].
func (c *client) CopyKept(from, to string, edit func(string) string) {
	c.system.copyKept(from, to, edit)
}

// CopyKept implements [declared.Keeper].
func (c *programClient) CopyKept(from, to string, edit func(string) string) {
	c.system.copyKept(from, to, edit)
}

func (s *System) copyKept(from, to string, edit func(string) string) {
	values := s.keptByKey.of(from)
	for name, value := range values {
		values[name] = edit(value)
	}
	s.keptByKey.set(to, values)
}

// perform performs an operation of the workload. A read returns a digest of its answer, or 0 if it found nothing.
func (c ownClient) perform(ctx context.Context, f, key string, value histories.Value) (histories.Reply, error) {
	parts, isNamed := value.Ints()
	if !isNamed {
		reads := f == declared.Read && len(c.system.spec.Client.Reads) > 0
		return histories.Reply{}, c.sendAny(ctx, reads, key, c.system.probeValue())
	}
	name, _ := histories.TextOf(parts[0])
	if f == declared.Change {
		_, err := c.send(ctx, name, key, parts[1])
		return histories.Reply{}, err
	}
	answer, err := c.send(ctx, name, key, 0)
	if !answer.Found {
		return histories.Reply{Value: histories.Int(0)}, err
	}
	return histories.Reply{Value: histories.Int(1 + int64(crc32.ChecksumIEEE(answer.Data)))}, err
}

// probeValue returns a number that no workload and no earlier probe has used, and that fits into 31 bits.
func (s *System) probeValue() int64 { return 1_500_000_000 + s.requests.Add(1) }

// sendAny shows whether the node serves changes, or reads. It tries each until one succeeds, because a request may
// depend on the state of the key. If the node refuses some and fails none, it serves too.
func (c ownClient) sendAny(ctx context.Context, reads bool, key string, value int64) error {
	result := histories.Definite(declared.ErrNotKept)
	for _, r := range c.system.spec.Client.own {
		if r.IsRead != reads {
			if r.IsRead && len(r.Keeps) > 0 { // a later change may need its values, and reports if they are missing
				_, _ = c.send(ctx, r.Name, key, 0)
			}
			continue
		}
		_, err := c.send(ctx, r.Name, key, value)
		switch {
		case errors.Is(err, declared.ErrNotKept):
		case errors.As(err, new(*histories.Refusal)):
			if errors.Is(result, declared.ErrNotKept) {
				result = nil
			}
		case errors.As(err, new(answers.Error)) && !errors.Is(err, histories.ErrNotSent):
			result = fmt.Errorf("%s: %w", r.Name, err)
		default:
			return err
		}
	}
	return result
}

// send sends a request once, and keeps the values of its answer for its key. A change that finds nothing, or whose
// answer lacks such a value, counts as refused.
func (c ownClient) send(ctx context.Context, name, key string, value int64) (declared.Answer, error) {
	r := c.system.spec.Client.ownRequest(name)
	values := c.system.keptByKey.of(key)
	if slices.ContainsFunc(r.about.Needs, func(name string) bool { return values[name] == "" }) {
		return declared.Answer{}, histories.Definite(declared.ErrNotKept)
	}
	result, answer, err := c.exchange(ctx, r, key, value, values)
	if err != nil {
		return result, err
	}
	kept, lacking := r.step.valuesIn(answer)
	if result.Found && lacking == nil {
		c.system.keptByKey.set(key, kept)
	} else if !r.about.IsRead {
		result.IsAssumed = result.IsAssumed || result.Found
		return result, refusalWith{"refused: " + r.step.describe(answer)}
	}
	return result, nil
}

// sendWith sends a request of a model. A template gets a string without its quotes, and any other argument as JSON.
func (c ownClient) sendWith(
	ctx context.Context, name, key string, value int64, args map[string]jsontext.Value,
) (declared.Answer, error) {
	values := make(map[string]string)
	for name, arg := range args {
		values[name] = string(arg)
		if text, isText := decode(arg).(string); isText {
			values[name] = text
		}
	}
	result, _, err := c.exchange(ctx, c.system.spec.Client.ownRequest(name), key, value, values)
	return result, err
}

// exchange sends a request with some kept values, and says what its answer means. A refusal is no error.
func (c ownClient) exchange(
	ctx context.Context, r *OwnRequest, key string, value int64, values map[string]string,
) (declared.Answer, httpAnswer, error) {
	about := operation{Key: key, Value: value, Request: c.system.requests.Add(1)}
	send := c.call
	if r.Program {
		send = c.askProgram
	}
	answer, err := send(ctx, r, about, values)
	own := Request{Answers: r.step.Answers[:len(r.Answers)]}
	result := declared.Answer{
		Data: answer.data, Status: answer.status, IsAssumed: !r.Program && own.ruleFor(&answer) == nil,
		IsRefused: errors.As(err, new(*histories.Refusal)),
	}
	r.step.showToWatcher(ctx, answers.Received{Node: c.node, IsStated: !result.IsAssumed, Err: err}, answer)
	if err != nil && !result.IsRefused {
		return result, answer, err
	}
	rule := r.step.ruleFor(&answer)
	result.Found = !result.IsRefused && (rule == nil || rule.Means != meansNotFound)
	return result, answer, nil
}

// refusalWith is a [histories.Refusal] with a text of its own, for an operation that compares no value.
type refusalWith struct{ text string }

func (r refusalWith) Error() string { return r.text }
func (refusalWith) Unwrap() error   { return new(histories.Refusal) }

// call sends an HTTP request or runs a command, after the steps before it.
func (c ownClient) call(
	ctx context.Context, r *OwnRequest, about operation, values map[string]string,
) (answer httpAnswer, err error) {
	s := c.system
	if err := s.ready(ctx, c.cluster, c.node); err != nil {
		return answer, err
	}
	if r.usesGroup {
		about.Group, err = s.spec.groupOf(about.Key)
		if err != nil {
			return answer, histories.InHarness(err)
		}
	}
	unique, _ := about.Value.(int64)
	in := invocation{
		node: c.node, about: about, values: values, web: c.web,
		view: ownView{
			nodeView: s.viewOf(c.cluster, c.node), Key: about.Key, Group: about.Group, Value: unique, Request: about.Request,
		},
	}
	err = s.afterSteps(ctx, c.cluster, r.Before, in, func(in invocation) (err error) {
		in.received = func(answer httpAnswer) { s.failure.note(s.hideSecrets(&r.step, answer)) }
		answer, err = s.send(ctx, c.cluster, &r.step.Call, in)
		return err
	})
	return answer, err
}

// askProgram returns the value of the program's answer. The program gets the kept values of the key as its args.
func (c ownClient) askProgram(
	ctx context.Context, r *OwnRequest, about operation, values map[string]string,
) (httpAnswer, error) {
	asked := request{Workload: declared.Application, F: r.about.Name, Key: about.Key, Args: make(map[string]any)}
	if !r.about.IsRead {
		asked.Value = about.Value
	}
	for name, value := range values {
		asked.Args[name] = value
	}
	if _, err := c.program.perform(ctx, asked); err != nil {
		return httpAnswer{}, err
	}
	answer := httpAnswer{data: c.program.last.Value, to: about}
	c.system.failure.note(c.system.hideSecrets(&r.step, answer))
	return answer, nil
}
