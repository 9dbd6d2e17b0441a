package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/systems"
)

// Step is a call that helps to form the cluster. Each step is repeated until it succeeds. The values that a step saves
// with `keep` are available for the whole run.
type Step struct {
	// For chooses the nodes for which the step runs, one after the other: `first` (the default), `others` or `all`.
	For string `yaml:"for"`
	// Command runs on that node instead of a request, in its directory.
	Command []string `yaml:"command"`
	// Request is an alternative to Command. The data of its templates is the node of the step, as in start.
	Request `yaml:",inline"`
	// Port is the name of the port for the request. The default is `client`.
	Port string `yaml:"port,omitempty"`
	// Program is true if the client program performs the call instead.
	Program bool `yaml:"program,omitempty"`
	// On is the node that gets the request: `first` (the default), or `node` for the one that For has chosen.
	On string `yaml:"on,omitempty"`
	// Keep saves parts of the answer for later templates. With `{token: auth.id}`, `.Kept "token"` gives the answer's
	// `auth.id`. Append `| secret` to hide a value in all results.
	Keep map[string]string `yaml:"keep,omitempty"`

	call SequenceStep
}

const (
	forFirst  = "first"
	forOthers = "others"
	forAll    = "all"

	stepPause = 200 * time.Millisecond
	stepLimit = 10 * time.Second // for one attempt
)

func (s *Step) compile(spec *Spec, where string) error {
	s.For = cmp.Or(s.For, forFirst)
	if !slices.Contains([]string{forFirst, forOthers, forAll}, s.For) {
		return fmt.Errorf("%s.for: %q: want first, others or all", where, s.For)
	}
	if !slices.Contains([]string{"", forFirst, onNode}, s.On) || s.On == forFirst && len(s.Command) > 0 {
		return fmt.Errorf("%s.on: %q: want node, or first for a request", where, s.On)
	}
	call := Call{Request: s.Request, Port: s.Port, Command: s.Command, Program: s.Program}
	s.call = SequenceStep{Call: call, Keep: s.Keep}
	return s.call.compile(spec, where, "form", nil)
}

// form executes the file's steps. run executes a command on a node's host.
func (s *System) form(
	ctx context.Context, c clusters.Cluster, run func(ctx context.Context, node string, argv []string) error,
) error {
	var withoutOutput systems.RunCommand = func(ctx context.Context, node string, argv []string) (string, error) {
		return "", run(ctx, node, argv)
	}
	s.runCommand.CompareAndSwap(nil, &withoutOutput) // for a caller that has not called UseCommands
	nodes := c.Nodes()
	for i := range s.spec.Form {
		step := &s.spec.Form[i]
		targets := nodes
		switch step.For {
		case forFirst:
			targets = nodes[:1]
		case forOthers:
			targets = nodes[1:]
		}
		for _, node := range targets {
			if err := s.retry(ctx, func(ctx context.Context) error { return s.runStep(ctx, c, step, node) }); err != nil {
				return fmt.Errorf("step %d of form, for %s: %w", i+1, node, err)
			}
		}
	}
	s.formed.Store(true)
	return nil
}

// retry repeats a step until it succeeds. When ctx ends, it returns the last error.
func (s *System) retry(ctx context.Context, try func(context.Context) error) error {
	var last error
	for {
		limited, cancel := context.WithTimeout(ctx, cmp.Or(s.spec.AdminTimeout, stepLimit))
		err := try(limited)
		cancel()
		if err == nil || errors.Is(err, declared.ErrUnfit) {
			return err
		}
		if last == nil || !isEnding(ctx) { // an attempt that was cut off explains nothing
			last = err
		}
		if !wait.Sleep(ctx, stepPause) {
			return fmt.Errorf("%w (%w)", last, ctx.Err())
		}
	}
}

// runStep makes one attempt of a step for a node.
func (s *System) runStep(ctx context.Context, c clusters.Cluster, step *Step, node string) error {
	in := invocation{node: c.Nodes()[0], view: s.viewOf(c, node), args: map[string]any{"node": node}}
	if len(step.Command) > 0 || step.On == onNode {
		in.node = node
	}
	if err := s.ready(ctx, c, in.node); err != nil {
		return err
	}
	in.values = s.kept.of(node)
	values, err := s.callAndKeep(ctx, c, &step.call, in)
	if step.For == forFirst {
		node = everyNode
	}
	s.kept.set(node, values)
	return err
}
