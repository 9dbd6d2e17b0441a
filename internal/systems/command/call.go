package command

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

// Call is a request, a command or an operation of the client program that queries or administers a node. By default it
// succeeds with a status of 2xx or OK, or with the exit status 0.
type Call struct {
	Request `yaml:",inline"`
	// Port is the name of the port for the request. The default is `client`.
	Port string `yaml:"port,omitempty"`
	// Command runs on the node instead of a request, in its directory. The first 32 KiB of its output are the answer.
	Command []string `yaml:"command,omitempty"`
	// Program is true if the client program performs the call instead.
	Program bool `yaml:"program,omitempty"`

	f       string // the name of the operation for the client program
	sample  func(*nodeView) any
	command []textTemplate
	timeout time.Duration // of members.timeout, which replaces admin-timeout; 0: none
}

// invocation is one use of a [Call].
type invocation struct {
	node string // gets the request, runs the command, or is the node of the client program
	// view is the data of the templates. It has the type that the call's sample returns. Nil: the view of node.
	view  any
	args  map[string]any // the field "args" of the operation for the client program
	about operation      // the data of selectors and conditions
	body  []byte         // replaces the body of the request unless it is nil
	port  string         // replaces the port of the call
	// values are kept values besides those of node.
	values map[string]string
	web    *web.Client // nil: that of the system
	// received is called with the answer before the rules are applied. It may be nil.
	received func(httpAnswer)
}

// compileCall validates the call at the key where. f names its operation for the client program. sample returns data
// for its templates, usually a struct that embeds the view, with which [Spec.Try] executes them. If sample is nil,
// their data is the view of a node.
func (s *Spec) compileCall(where, f string, call *Call, sample func(*nodeView) any) (err error) {
	call.f = f
	call.sample = sample
	if s.calls == nil {
		s.calls = make(map[string]*Call)
	}
	s.calls[where] = call
	if call.Program && len(call.Before) > 0 {
		return fmt.Errorf("%s.before: %s", where, noStepsBeforeProgram)
	}
	if err := s.compileBefore(where, call.Before, sample); err != nil {
		return err
	}
	isRequest := call.Method+call.Path+call.Body+call.Port != "" || len(call.Headers) > 0
	isCommand := len(call.Command) > 0
	switch {
	case call.Program && (isRequest || isCommand || len(call.Answers) > 0):
		return fmt.Errorf("%s: want no request, command or answers with program: true", where)
	case call.Program && len(s.Client.Program) == 0:
		return fmt.Errorf("%s.program: want client.program too", where)
	case call.Program:
		return nil
	case isRequest == isCommand:
		return fmt.Errorf("%s: want either a command or a request", where)
	case isCommand:
		return call.compileCommand(where)
	}
	if _, known := s.Ports[call.Port]; call.Port != "" && !known {
		return fmt.Errorf("%s.port: %q: want the name of a port", where, call.Port)
	}
	return call.compile(where, parseTemplate, nothing)
}

func (c *Call) compileCommand(where string) (err error) {
	if slices.ContainsFunc(c.Answers, func(a Answer) bool { return a.Status != 0 || a.Match+a.If == "" }) {
		return fmt.Errorf("%s.answers: want match or if, and no status, in the rules of a command", where)
	}
	c.returns = nothing
	c.command, err = parseTemplates(where+".command", c.Command)
	if err != nil {
		return err
	}
	return c.compileAnswers(where)
}

// sent returns the templates of what the call sends.
func (c *Call) sent() []textTemplate {
	templates := slices.Clone(c.command)
	if c.Method != "" {
		templates = []textTemplate{c.path, c.body}
	}
	for _, h := range c.headers {
		templates = append(templates, h.value)
	}
	return templates
}

// templates also returns the conditions of the call's rules.
func (c *Call) templates() []textTemplate {
	templates := c.sent()
	for _, rule := range c.Answers {
		if rule.condition != nil {
			templates = append(templates, rule.condition.template)
		}
	}
	return templates
}

// Commands returns the command lines of the call and of the steps before it. The call may be nil.
func (c *Call) Commands() (commands [][]string) {
	if c == nil {
		return nil
	}
	for _, step := range c.Before {
		commands = append(commands, step.Commands()...)
	}
	if len(c.Command) > 0 {
		commands = append(commands, c.Command)
	}
	return commands
}

// try executes the templates of the call for a node.
func (c *Call) try(view *nodeView) error {
	var data any = view
	if c.sample != nil {
		data = c.sample(view)
	}
	for _, t := range c.sent() {
		if err := t.try(data); err != nil {
			return err
		}
	}
	return nil
}

// call makes a call once, and returns the answer: the body, the output of the command, or the line of the client
// program. Its errors are classified like those of a [systems.KV].
func (s *System) call(ctx context.Context, c clusters.Cluster, call *Call, in invocation) (httpAnswer, error) {
	if err := s.ready(ctx, c, in.node); err != nil {
		return httpAnswer{}, err
	}
	return s.callNow(ctx, c, call, in)
}

// callNow is like call, also for a node that is not ready.
func (s *System) callNow(
	ctx context.Context, c clusters.Cluster, call *Call, in invocation,
) (answer httpAnswer, err error) {
	err = s.inTime(ctx, call, func(ctx context.Context) error {
		return s.afterSteps(ctx, c, call.Before, in, func(in invocation) (err error) {
			answer, err = s.send(ctx, c, call, in)
			return err
		})
	})
	return answer, err
}

// callAndKeep is like callNow, and returns the values that the step keeps.
func (s *System) callAndKeep(
	ctx context.Context, c clusters.Cluster, step *SequenceStep, in invocation,
) (values map[string]string, err error) {
	err = s.inTime(ctx, &step.Call, func(ctx context.Context) error {
		return s.afterSteps(ctx, c, step.Before, in, func(in invocation) (err error) {
			values, err = s.sendAndKeep(ctx, c, step, in)
			return err
		})
	})
	return values, err
}

// send makes a call without the steps before it.
func (s *System) send(ctx context.Context, c clusters.Cluster, call *Call, in invocation) (httpAnswer, error) {
	if in.received == nil {
		in.received = func(httpAnswer) {}
	}
	switch {
	case call.Program:
		return s.callProgram(ctx, c, call, in)
	case len(call.Command) > 0:
		return s.callCommand(ctx, c, call, in)
	}
	return s.callHTTP(ctx, c, call, in)
}

func (s *System) callHTTP(ctx context.Context, c clusters.Cluster, call *Call, in invocation) (httpAnswer, error) {
	requester := &client{
		spec: s.spec, web: cmp.Or(in.web, s.web), dial: dialer(c, in.node), nodeAt: s.nodeAt(c), system: s, node: in.node,
	}
	request, err := requester.newRequest(ctx, cmp.Or(in.port, call.Port, "client"), &call.Request, in.view)
	if err != nil {
		s.noteFailure(err)
		return httpAnswer{}, err
	}
	if in.body != nil {
		request.Body = io.NopCloser(bytes.NewReader(in.body))
		request.ContentLength = int64(len(in.body))
		request.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(in.body)), nil }
	}
	response, answer, err := requester.roundTrip(&call.Request, request)
	if err != nil {
		return httpAnswer{}, err
	}
	answer.to = in.about
	in.received(answer)
	if len(call.Answers) == 0 && answers.IsSuccess(answer.status) {
		return answer, nil
	}
	_, err = requester.applyRules(&call.Request, response, answer)
	return answer, err
}

func (s *System) callCommand(ctx context.Context, c clusters.Cluster, call *Call, in invocation) (httpAnswer, error) {
	run := s.runCommand.Load()
	if run == nil {
		return httpAnswer{}, histories.InHarness(errors.New("this run cannot execute commands on the nodes"))
	}
	argv, err := s.commandLine(call.command, in.view, c.Host(in.node).Dir())
	if err != nil {
		return httpAnswer{}, histories.InHarness(err)
	}
	output, err := (*run)(ctx, in.node, argv)
	answer := httpAnswer{data: []byte(output), to: in.about}
	if err != nil {
		answer.data = []byte(err.Error()) // it ends with what the command has printed
	}
	in.received(answer)
	if rule := call.ruleFor(&answer); rule != nil {
		return answer, rule.outcomeOfCommand(answer, s.nodeAt(c))
	}
	return answer, err
}

// outcomeOfCommand returns the error that the rule gives to a command with this output, or nil.
func (a *Answer) outcomeOfCommand(answer httpAnswer, nodeAt func(string) string) error {
	failure := answers.Error{Text: excerpt(answer.data)}
	switch a.Means {
	case meansOK, meansNotFound:
		return nil
	case meansNotLeader:
		leader, _ := a.leader.find(answer) // absent during an election
		return &histories.NotLeader{Leader: nodeAt(leader), Answer: failure.Text}
	case meansRefused:
		return fmt.Errorf("%w: %w", a.refusal(answer), failure)
	case meansFail:
		return histories.Definite(failure)
	}
	return failure
}

func (s *System) callProgram(ctx context.Context, c clusters.Cluster, call *Call, in invocation) (httpAnswer, error) {
	program := s.newProgram(c, in.node)
	program.ready = nil                    // the caller has decided that
	defer func() { _ = program.Close() }() // always nil
	_, err := program.perform(ctx, request{F: call.f, Args: in.args})
	answer := httpAnswer{data: program.lastLine, header: make(http.Header), to: in.about}
	in.received(answer)
	return answer, err
}

// useCommands is the capability UseCommands.
func (s *System) useCommands(run systems.RunCommand) { s.runCommand.Store(&run) }
