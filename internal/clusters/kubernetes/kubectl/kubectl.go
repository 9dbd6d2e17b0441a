// Package kubectl reaches a Kubernetes cluster through the kubectl command, so that the user's contexts and logins
// work. It also has the parts that all of Capsize's manifests share, and copies the checker into pods.
package kubectl

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/platform"
)

// Client runs the kubectl on the PATH. Empty fields select kubectl's own defaults, which inside a pod are its service
// account and its namespace.
type Client struct {
	Context, Namespace string
}

const (
	requestTimeout = time.Minute
	deleteTimeout  = 2 * time.Minute
	// interruptGrace lets a request finish after an interrupt, so that it creates nothing after the cleanup.
	interruptGrace = 15 * time.Second
)

// commandError is a failure of kubectl, of the cluster, or of a command in a pod.
type commandError struct {
	Verb   string // of kubectl
	Reason string // the API server's, such as Forbidden or NotFound; empty if it gave none
	Err    error  // with kubectl's standard error
}

func (e *commandError) Error() string { return fmt.Sprintf("kubectl %s: %v", e.Verb, e.Err) }
func (e *commandError) Unwrap() error { return e.Err }

// Reason returns the reason for which the API server refused a request, such as Forbidden, and "" for other errors.
func Reason(err error) string {
	if failure, ok := errors.AsType[*commandError](err); ok {
		return failure.Reason
	}
	return ""
}

var reasonPattern = lazy.Compile(`(?m)^Error from server \((\w+)\)`)

func newError(ctx context.Context, verb string, err error, stderr string) error {
	if errors.Is(err, exec.ErrNotFound) {
		err = fmt.Errorf("%w; install it (https://kubernetes.io/docs/tasks/tools)", err)
	} else if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	failure := &commandError{Verb: verb, Err: clusters.WithStderr(err, stderr)}
	if match := reasonPattern.FindStringSubmatch(stderr); match != nil {
		failure.Reason = match[1]
	}
	return failure
}

// command returns a kubectl that ends with ctx. The first argument is the verb.
func (c Client) command(ctx context.Context, args []string) (*exec.Cmd, *clusters.Tail) {
	var scope []string
	if c.Context != "" {
		scope = append(scope, "--context="+c.Context)
	}
	if c.Namespace != "" {
		scope = append(scope, "--namespace="+c.Namespace)
	}
	command := exec.CommandContext(ctx, "kubectl", slices.Concat(args[:1], scope, args[1:])...)
	stderr := new(clusters.Tail)
	command.Stderr = stderr
	command.WaitDelay = clusters.KillLimit      // a login plugin may keep the pipes open
	command.SysProcAttr = platform.OwnSession() // a run needs its streams after Ctrl-C
	return command, stderr
}

// Run runs kubectl until it exits or ctx ends. The first argument is the verb. Both stdin and stdout may be nil.
func (c Client) Run(ctx context.Context, stdin io.Reader, stdout io.Writer, args ...string) error {
	command, stderr := c.command(ctx, args)
	command.Stdin, command.Stdout = stdin, stdout
	if err := command.Run(); err != nil {
		return newError(ctx, args[0], err, stderr.String())
	}
	return nil
}

// Create creates objects. Unlike kubectl apply it never changes an existing one.
func (c Client) Create(ctx context.Context, objects ...Object) error {
	return c.create(ctx, "none", objects)
}

func (c Client) create(ctx context.Context, dryRun string, objects []Object) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	list, err := json.Marshal(Object{"apiVersion": "v1", "kind": "List", "items": objects})
	if err != nil {
		return err
	}
	ctx, cancel := clusters.WithGrace(ctx, interruptGrace, requestTimeout)
	defer cancel()
	// The server validates too, and kubectl would first download the schema of the whole API.
	return c.Run(ctx, bytes.NewReader(list), nil, "create", "--dry-run="+dryRun, "--validate=false", "--filename=-")
}

// Get decodes the JSON of kubectl get into result.
func (c Client) Get(ctx context.Context, result any, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var out bytes.Buffer
	if err := c.Run(ctx, nil, &out, append([]string{"get", "--output=json"}, args...)...); err != nil {
		return err
	}
	if err := json.Unmarshal(out.Bytes(), result); err != nil {
		return &commandError{Verb: "get", Err: fmt.Errorf("read its output: %w", err)}
	}
	return nil
}

// Delete removes the objects of some kinds ("jobs,pods") that match a label selector, and waits until they are gone. It
// has some time also after ctx has ended.
func (c Client) Delete(ctx context.Context, kinds, selector string) error {
	ctx, cancel := clusters.WithGrace(ctx, interruptGrace, deleteTimeout)
	defer cancel()
	return c.Run(ctx, nil, nil, "delete", kinds, "--selector="+selector, "--ignore-not-found")
}

// Exec starts a program in a container, and returns its standard input and output. At the end of the output Read
// returns io.EOF if the program has succeeded, and otherwise why it failed. The stream lasts until it is closed.
func (c Client) Exec(pod, container string, argv ...string) (io.ReadWriteCloser, error) {
	ctx, kill := context.WithCancel(context.Background())
	command, stderr := c.command(ctx, append([]string{"exec", "--stdin", "--container=" + container, pod, "--"}, argv...))
	output, sink := io.Pipe()
	command.Stdout = sink
	input, err := command.StdinPipe()
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		defer kill()
		return nil, newError(ctx, "exec", err, "")
	}
	s := &stream{PipeReader: output, WriteCloser: input, kill: kill, exited: make(chan struct{})}
	go func() {
		defer close(s.exited)
		err := command.Wait()
		if err != nil {
			err = newError(ctx, "exec", err, stderr.String())
		}
		_ = sink.CloseWithError(err) // always nil
	}()
	return s, nil
}

// stream is a running kubectl exec.
type stream struct {
	*io.PipeReader
	io.WriteCloser
	kill   context.CancelFunc
	exited chan struct{}
}

// Close ends the input and the output, and kills kubectl unless it then exits. It always returns nil.
func (s *stream) Close() error {
	defer s.kill()
	defer time.AfterFunc(clusters.KillLimit, s.kill).Stop()
	_ = s.WriteCloser.Close() // they fail only if kubectl has exited
	_ = s.PipeReader.Close()
	<-s.exited
	return nil
}
