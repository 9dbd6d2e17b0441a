package nemesis

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/internal/nemesis/scheduler"
)

// failpoint acts at a named place of the system's own code.
type failpoint struct{ catalog.Failpoint }

// percentageOrString matches strings too, so that a percentage inside a string is not found.
var percentageOrString = lazy.Compile(`"[^"]*"|[\d.]+%`)

// gofailTerms returns a value as gofail needs it, which reads a percentage only if it has a decimal point.
func gofailTerms(value string) string {
	return percentageOrString.ReplaceAllStringFunc(value, func(found string) string {
		if number, isPercentage := strings.CutSuffix(found, "%"); isPercentage && !strings.Contains(number, ".") {
			return number + ".0%"
		}
		return found
	})
}

func (failpoint) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	if i.failpoints == nil {
		return Proof{}, errors.New("the system has no failpoints")
	}
	return i.onEachUp(p, func(node string) (string, error) {
		points, name, value := failpoints(i.failpoints(node)), p.Params["name"], gofailTerms(p.Params["value"])
		if err := points.check(ctx, name); err != nil {
			return "", fmt.Errorf("%s: %w", node, err)
		}
		if _, err := points.ask(ctx, http.MethodPut, name, value); err != nil {
			return "", fmt.Errorf("%s: set %s=%s: %w", node, name, value, err)
		}
		seen, err := points.ask(ctx, http.MethodGet, name, "")
		switch {
		case err != nil && p.MayEnd() && i.exits(ctx, node, p.ID):
			return fmt.Sprintf("%s: %s=%s was set, and its process has exited there", node, name, value), nil
		case err != nil:
			return "", fmt.Errorf("%s: read %s: %w", node, name, err)
		case seen != value:
			return "", fmt.Errorf("%s: %s is %q after it was set to %q", node, name, seen, value)
		}
		return fmt.Sprintf("%s: reports %s=%s", node, name, seen), nil
	})
}

// exitTime is how long the kernel and the agent may take to notice the exit of a process that no longer answers.
const exitTime = 2 * time.Second

// exits waits until a process has exited, and lets the step restart it.
func (i *Injector) exits(ctx context.Context, node string, step int) bool {
	ctx, cancel := context.WithTimeout(ctx, exitTime)
	defer cancel()
	for {
		if i.processes.AdoptExit(ctx, node, step) || i.processes.DownBy(node) != 0 {
			return true
		}
		if !wait.Sleep(ctx, scheduler.Poll) {
			return false
		}
	}
}

// Sustain verifies that the nodes reached the failpoint while it was set.
func (failpoint) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	reached := make(map[string]int64)
	for more := true; more; {
		more = wait.Sleep(ctx, countPoll)
		for _, node := range p.Nodes {
			once, cancel := context.WithTimeout(context.WithoutCancel(ctx), askLimit)
			count, err := failpoints(i.failpoints(node)).ask(once, http.MethodGet, p.Params["name"]+"/count", "")
			cancel()
			if number, wrong := strconv.ParseInt(count, 10, 64); err == nil && wrong == nil {
				reached[node] = max(reached[node], number)
			} else if errors.Is(err, errNoCount) {
				return []string{err.Error()}, nil
			} else if p.MayEnd() && (i.processes.AdoptExit(ctx, node, p.ID) || i.processes.DownBy(node) == p.ID) {
				reached[node] = max(reached[node], 1)
			}
		}
	}
	var lines []string
	for _, node := range p.Nodes {
		if reached[node] > 0 {
			lines = append(lines, fmt.Sprintf("%s: reached %s %d times or more", node, p.Params["name"], reached[node]))
		}
	}
	if len(lines) == 0 {
		return nil, fmt.Errorf("%w: no node reached %s", errNoEffect, p.Params["name"])
	}
	return lines, nil
}

const countPoll = 100 * time.Millisecond

// Heal unsets the failpoint, and restarts a process that has exited.
func (failpoint) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	if i.failpoints == nil {
		return Proof{}, nil
	}
	proof, err := onEach(p.Nodes, func(node string) (string, error) {
		line, err := i.unset(ctx, node, p)
		if err != nil || !p.MayEnd() || i.processes.DownBy(node) != 0 {
			return line, err
		}
		recovery, err := i.processes.AwaitExitOrServing(ctx, node, p.ID)
		return line + "; its process " + recovery.String(), err
	})
	if err != nil {
		return proof, err
	}
	return i.restore(ctx, p, proof)
}

// unset unsets a failpoint, unless the end of the process has done that. A paused process answers when it is resumed.
func (i *Injector) unset(ctx context.Context, node string, p Planned) (string, error) {
	name := p.Params["name"]
	for {
		_, err := failpoints(i.failpoints(node)).ask(ctx, http.MethodDelete, name, "")
		switch {
		case err == nil:
			return fmt.Sprintf("%s: %s unset", node, name), nil
		case errors.Is(err, errUnset):
			return fmt.Sprintf("%s: %s is not set (any more)", node, name), nil
		case i.processes.DownBy(node) != 0, i.processes.AdoptExit(ctx, node, p.ID):
			return fmt.Sprintf("%s: the process has ended, and %s with it", node, name), nil
		case !wait.Sleep(ctx, countPoll):
			// A node that sleeps at the failpoint may lead, and keep all nodes from serving.
			return "", &faultspec.StallError{Pending: i.controller.Nodes(), Err: fmt.Errorf("%s: unset %s: %w", node, name, err)}
		}
	}
}

// failpoints is the address of a node's failpoints, host:port, at which it speaks the protocol of
// https://github.com/etcd-io/gofail.
type failpoints string

// askLimit is for one request. At some failpoints a node answers no request of clients, but these.
const askLimit = 2 * time.Second

var (
	errNoCount = errors.New("the node does not count how often it reaches the failpoint")
	errUnset   = errors.New("the failpoint is not set")
)

// CheckFailpoints returns an error with all names if a step of the schedule sets a failpoint that the node at that
// address does not have.
func CheckFailpoints(ctx context.Context, planned Schedule, address string) error {
	for i, step := range planned.Steps {
		if step.Fault != (failpoint{}).About().Name {
			continue
		}
		if err := failpoints(address).check(ctx, step.Params["name"]); err != nil {
			return fmt.Errorf("step %d of the schedule: %w", i+1, err)
		}
	}
	return nil
}

// check returns an error with all names if there is no failpoint of that name.
func (f failpoints) check(ctx context.Context, name string) error {
	list, err := f.ask(ctx, http.MethodGet, "", "")
	if err != nil {
		return fmt.Errorf("list the failpoints: %w; was the program built with gofail?", err)
	}
	var names []string
	for line := range strings.Lines(list) {
		if known, _, _ := strings.Cut(strings.TrimSpace(line), "="); known != "" {
			names = append(names, known)
		}
	}
	if slices.Contains(names, name) {
		return nil
	}
	return fmt.Errorf("failpoint %q: want one of %s", name, strings.Join(names, ", "))
}

// ask sends a request for a failpoint, and returns the answer without the space around it.
func (f failpoints) ask(ctx context.Context, method, name, value string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, "http://"+string(f)+"/"+name, strings.NewReader(value))
	if err != nil {
		return "", err
	}
	request.Close = true // a link may be cut meanwhile
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }() // only read
	data, err := io.ReadAll(io.LimitReader(response.Body, 1<<20))
	text := strings.TrimSpace(string(data))
	switch {
	case err != nil:
		return "", err
	case response.StatusCode >= 400 && (strings.Contains(text, "is disabled") || strings.Contains(text, "does not exist")):
		return "", errUnset
	case response.StatusCode >= 400 && strings.HasSuffix(name, "/count"):
		return "", errNoCount
	case response.StatusCode >= 400:
		return "", fmt.Errorf("answer %s: %s", response.Status, text)
	}
	return text, nil
}
