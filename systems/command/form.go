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
)

// Step is a step to form a cluster of running nodes: it initialises the first node, or adds another one. It
// is repeated until it succeeds.
type Step struct {
	For     string   `yaml:"for"`     // "first" (node), "others" (one after the other) or "all"; empty: first
	Command []string `yaml:"command"` // runs on that node, in its directory; templates as in start
	// Request is an alternative to Command. It is sent to the first node. The data of its templates is the
	// node of the step, as in start.
	Request `yaml:",inline"`

	command []textTemplate
}

const (
	forFirst  = "first"
	forOthers = "others"
	forAll    = "all"

	stepPause = 200 * time.Millisecond
	stepLimit = 10 * time.Second // for one attempt
)

func (s *Step) compile(where string) (err error) {
	s.For = cmp.Or(s.For, forFirst)
	if !slices.Contains([]string{forFirst, forOthers, forAll}, s.For) {
		return fmt.Errorf("%s.for: %q: want first, others or all", where, s.For)
	}
	if (len(s.Command) > 0) == (s.Method != "") {
		return fmt.Errorf("%s: want either a command or a request", where)
	}
	if len(s.Command) > 0 {
		s.command, err = parseTemplates(where+".command", s.Command)
		return err
	}
	if len(s.Answers) == 0 {
		return fmt.Errorf("%s.answers: want a rule for successful answers", where)
	}
	return s.Request.compile(where, parseTemplate, nothing)
}

// templates returns the templates with the data of a node.
func (s *Step) templates() []textTemplate {
	if len(s.command) > 0 {
		return s.command
	}
	return []textTemplate{s.path, s.body}
}

// form executes the file's steps. run executes a command on a node's host.
func (s *System) form(
	ctx context.Context, c clusters.Cluster, run func(ctx context.Context, node string, argv []string) error,
) error {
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
			if err := s.retry(ctx, func(ctx context.Context) error { return s.runStep(ctx, c, step, node, run) }); err != nil {
				return fmt.Errorf("step %d of form, for %s: %w", i+1, node, err)
			}
		}
	}
	return nil
}

// retry repeats a step until it succeeds. When ctx ends, it returns the last error.
func (s *System) retry(ctx context.Context, try func(context.Context) error) error {
	for {
		limited, cancel := context.WithTimeout(ctx, stepLimit)
		err := try(limited)
		cancel()
		if err == nil {
			return nil
		}
		if !wait.Sleep(ctx, stepPause) {
			return errors.Join(err, ctx.Err())
		}
	}
}

func (s *System) runStep(
	ctx context.Context, c clusters.Cluster, step *Step, node string, run func(
		ctx context.Context, node string, argv []string,
	) error,
) error {
	view := s.viewOf(c, node)
	if len(step.command) > 0 {
		return run(ctx, node, s.commandLine(step.command, view))
	}
	path, err := step.path.fill(view)
	if err != nil {
		return err
	}
	body, err := step.body.fill(view)
	if err != nil {
		return err
	}
	first := &client{
		spec: s.spec, web: s.web, dial: dialer(c, c.Nodes()[0]),
		nodeAt: func(string) string {
			return ""
		},
	}
	response, data, err := first.exchange(ctx, step.Method, "client", path, body)
	if err != nil {
		return err
	}
	_, err = first.applyRules(&step.Request, response, httpAnswer{data: data})
	return err
}
