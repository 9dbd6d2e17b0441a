package docker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"
	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/internal/platform"
	"github.com/capsize-raft/capsize/internal/procstat"
	"github.com/capsize-raft/capsize/internal/wait"
)

// CleanOptions configure Clean.
type CleanOptions struct {
	Force bool // remove the containers of running runs, too
}

// ErrNoEngine: no Docker engine is reachable.
var ErrNoEngine = errors.New("no Docker engine answers")

// noEngine is an ErrNoEngine with its cause.
type noEngine struct{ error }

func (e noEngine) Unwrap() error        { return e.error }
func (e noEngine) Is(target error) bool { return target == ErrNoEngine }

// Clean removes the containers and networks of runs whose checker has ended, and returns their
// names. It ignores everything without our label, and runs that were started on another machine,
// because their state is unknown here.
func Clean(ctx context.Context, options CleanOptions) ([]string, error) {
	engine, err := connect(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = engine.Close() }() // connections only
	ctx, cancel := context.WithTimeout(ctx, removeLimit)
	defer cancel()
	return removeLabelled(ctx, engine, labelOurs+"=true", options.selects)
}

// selects reports whether to remove what has these labels.
func (o CleanOptions) selects(labels map[string]string) bool {
	return o.Force || !mayBeAlive(labels[labelChecker])
}

func all(map[string]string) bool { return true }

// removeLabelled removes the containers, and then the networks, that have a label and that selects
// returns true for. It returns the names of the removed ones, sorted.
func removeLabelled(
	ctx context.Context, engine *engine, label string, selects func(labels map[string]string) bool,
) ([]string, error) {
	labelled := filters.NewArgs(filters.Arg("label", label))
	var mu sync.Mutex
	var removed []string
	var problems []error
	record := func(what, name string, err error) {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err == nil:
			removed = append(removed, name)
		case !errdefs.IsNotFound(err):
			problems = append(problems, fmt.Errorf("remove %s %s: %w", what, name, err))
		}
	}
	containers, err := engine.ContainerList(ctx, container.ListOptions{All: true, Filters: labelled})
	if err != nil {
		return nil, fmt.Errorf("list containers: %w", err)
	}
	var group errgroup.Group
	group.SetLimit(removeAtOnce)
	for _, c := range containers {
		if !selects(c.Labels) {
			continue
		}
		group.Go(func() error {
			err := removeContainer(ctx, engine, c.ID)
			record("container", strings.TrimPrefix(strings.Join(c.Names, ","), "/"), err)
			return nil
		})
	}
	_ = group.Wait() // the errors are in problems
	networks, err := engine.NetworkList(ctx, network.ListOptions{Filters: labelled})
	if err != nil {
		problems = append(problems, fmt.Errorf("list networks: %w", err))
	}
	for _, n := range networks {
		if selects(n.Labels) {
			record("network", n.Name, engine.NetworkRemove(ctx, n.ID))
		}
	}
	slices.Sort(removed)
	return removed, errors.Join(problems...)
}

// removeContainer removes a container. If another program is already removing it, such as the
// engine on behalf of a killed checker, it waits until the container is gone.
func removeContainer(ctx context.Context, engine *engine, id string) error {
	for {
		err := engine.ContainerRemove(ctx, id, container.RemoveOptions{Force: true, RemoveVolumes: true})
		if err == nil || !strings.Contains(err.Error(), "already in progress") {
			return err
		}
		if !wait.Sleep(ctx, removeInterval) {
			return err
		}
	}
}

const removeInterval = 100 * time.Millisecond

// removeAtOnce limits the number of containers that are removed concurrently.
const removeAtOnce = 16

// owner identifies this process for other processes: by machine, process ID, and start time,
// because process IDs are reused.
func owner() string {
	started, _ := startOf(os.Getpid())
	return fmt.Sprintf("%s/%d/%s", hostname(), os.Getpid(), started)
}

func hostname() string {
	name, err := os.Hostname()
	if err != nil {
		return "unknown"
	}
	return name
}

// mayBeAlive reports whether the process that owner describes may still run. It returns true if
// that cannot be determined, for example for another machine.
func mayBeAlive(owner string) bool {
	parts := strings.Split(owner, "/")
	if len(parts) != 3 || parts[0] != hostname() {
		return true
	}
	pid, err := strconv.Atoi(parts[1])
	if err != nil || pid < 1 {
		return true
	}
	if err := platform.Kill(pid, 0); errors.Is(err, syscall.ESRCH) { // signal 0 only checks for existence (kill(2))
		return false
	}
	started, running := startOf(pid)
	if !running {
		return false
	}
	return started == parts[2] || started == "" || parts[2] == ""
}

// startOf returns the start time of a process in clock ticks since boot (proc(5), field 22 of
// stat), and whether it is running: a process that has ended keeps its ID until its parent waits
// for it. On systems without that file the start time is empty and running is true.
func startOf(pid int) (ticks string, running bool) {
	stat, err := procstat.Read(pid)
	if err != nil {
		return "", true
	}
	return strconv.FormatUint(stat.Start, 10), !stat.Ended()
}
