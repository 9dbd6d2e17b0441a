package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
)

// Fault is one of the system's own faults.
type Fault struct {
	// Inject makes the fault active on `.Node`. The values that it saves with `keep` are available until Heal.
	Inject *SequenceStep `yaml:"inject"`
	// Heal ends the fault. It must succeed even if the fault is not active, because it also runs after a failed
	// injection and after a restart.
	Heal *Call `yaml:"heal"`
}

func (s *Spec) compileFaults() error {
	for _, name := range slices.Sorted(maps.Keys(s.Faults)) {
		fault, where := s.Faults[name], "faults."+name
		switch {
		case !plainName.MatchString(name):
			return fmt.Errorf("%s: want a name of letters, digits, dot and dash", where)
		case fault == nil || fault.Inject == nil || fault.Heal == nil:
			return fmt.Errorf("%s: want inject and heal, each a request or a command; an action that needs no healing "+
				"belongs under maintenance", where)
		case fault.Inject.Program || fault.Heal.Program:
			return fmt.Errorf("%s: want requests or commands, because the client program ends with the checker, and could "+
				"not heal the fault then", where)
		}
		if err := fault.Inject.compile(s, where+".inject", "", nil); err != nil {
			return err
		}
		if err := s.compileCall(where+".heal", "", fault.Heal, nil); err != nil {
			return err
		}
		keepsAndActs := func(step *SequenceStep) bool { return len(step.Keep) > 0 && !step.isReadOnly() }
		if i := slices.IndexFunc(fault.Heal.Before, keepsAndActs); i >= 0 {
			return fmt.Errorf("%s.heal.before[%d]: want read-only: true with keep, because the values are also fetched "+
				"while the fault is active, in case the checker dies", where, i)
		}
	}
	return nil
}

// faults returns the capability Faults.
func (s *System) faults() map[string]systems.Fault {
	if len(s.spec.Faults) == 0 {
		return nil
	}
	all := make(map[string]systems.Fault)
	for name, fault := range s.spec.Faults {
		all[name] = func(
			ctx context.Context, c clusters.Cluster, node string, deposit func([]clusters.Action) error,
		) (func(context.Context) error, error) {
			return (&injection{System: s, Fault: fault, cluster: c, node: node}).inject(ctx, deposit)
		}
	}
	return all
}

// injection is a fault on one node.
type injection struct {
	*System
	*Fault
	cluster clusters.Cluster
	node    string
	values  map[string]string // that Inject has kept
}

// inject implements [systems.Fault].
func (i *injection) inject(
	ctx context.Context, deposit func([]clusters.Action) error,
) (heal func(context.Context) error, err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(i.spec.AdminTimeout, stepLimit))
	defer cancel()
	if err := i.ready(ctx, i.cluster, i.node); err != nil {
		return nil, err
	}
	keeps := func(step *SequenceStep) bool { return len(step.Keep) > 0 }
	needsAnswers := i.healNeedsInject() || slices.ContainsFunc(i.Heal.Before, keeps)
	if !needsAnswers {
		if err := i.depositHeal(ctx, deposit); err != nil {
			return nil, err
		}
	}
	i.values, err = i.callAndKeep(ctx, i.cluster, i.Inject, invocation{node: i.node})
	if histories.Outcome(err) == histories.Fail {
		return nil, err
	}
	if err == nil && needsAnswers {
		err = i.depositHeal(ctx, deposit)
	}
	return i.heal, err
}

// healNeedsInject reports whether Heal uses a value that Inject keeps.
func (f *Fault) healNeedsInject() bool {
	templates := f.Heal.templates()
	for _, step := range f.Heal.Before {
		templates = append(templates, step.templates()...)
	}
	return slices.ContainsFunc(keptNamesIn(templates), func(name string) bool { return f.Inject.Keep[name] != "" })
}

// heal makes one attempt. A command does not wait until the node is ready, which the fault itself may prevent.
func (i *injection) heal(ctx context.Context) error {
	if i.values == nil && i.healNeedsInject() {
		return errors.New("heal needs a value from the answer to inject, which has not arrived")
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(i.spec.AdminTimeout, stepLimit))
	defer cancel()
	call := i.call
	if len(i.Heal.Command) > 0 {
		call = i.callNow
	}
	_, err := call(ctx, i.cluster, i.Heal, invocation{node: i.node, values: i.values})
	return err
}

// depositHeal gives the host the steps of Heal with their templates executed. It makes the read-only ones itself,
// because a host cannot select values from answers.
func (i *injection) depositHeal(ctx context.Context, deposit func([]clusters.Action) error) error {
	in := i.begin(i.cluster, invocation{node: i.node, values: i.values})
	var actions []clusters.Action
	for _, step := range append(slices.Clip(i.Heal.Before), &SequenceStep{Call: *i.Heal}) {
		var err error
		if len(step.Keep) > 0 {
			_, err = i.sendAndKeep(ctx, i.cluster, step, in)
		} else {
			var action clusters.Action
			action, err = i.actionOf(ctx, &step.Call, in)
			actions = append(actions, action)
		}
		if err != nil {
			return fmt.Errorf("prepare heal: %w", err)
		}
	}
	return deposit(actions)
}

// actionOf returns a call as the node's own host can make it.
func (i *injection) actionOf(ctx context.Context, call *Call, in invocation) (clusters.Action, error) {
	dir := i.cluster.Host(i.node).Dir()
	if len(call.Command) > 0 {
		argv, err := i.commandLine(call.command, in.view, dir)
		return clusters.Action{Argv: argv}, err
	}
	port := cmp.Or(call.Port, "client")
	local := &client{spec: i.spec, dial: func(port string) string { return i.cluster.Listen(i.node, port) }}
	request, err := local.newRequest(ctx, port, &call.Request, in.view)
	if err != nil {
		i.noteFailure(err)
		return clusters.Action{}, err
	}
	action := clusters.Action{Method: request.Method, URL: request.URL.String(), Headers: request.Header}
	if i.spec.Ports[port].TLS {
		files := tlsFilesIn(path.Join(dir, tlsDir))
		action.CA, action.Cert, action.Key = files.CA, files.Cert, files.Key
	}
	if call.grpc != nil {
		request.Header.Set("Content-Type", "application/grpc")
		request.Header.Set("Te", "trailers")
		request.URL.Host = i.cluster.Dial(clusters.Client, i.node, port) // The checker may have to ask for the types.
		action.Body, err = i.grpc.frame(i.web, call.grpc, request)
		return action, err
	}
	action.Body, err = io.ReadAll(request.Body)
	return action, err
}
