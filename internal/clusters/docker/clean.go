package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"
	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/clusters/remains"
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

// Remains returns the names of the containers that [Clean] would remove without Force, sorted.
func Remains(ctx context.Context) (names []string, err error) {
	engine, err := connect(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = engine.Close() }() // connections only
	ctx, cancel := context.WithTimeout(ctx, engineLimit)
	defer cancel()
	ours := filters.NewArgs(filters.Arg("label", labelOurs+"=true"))
	containers, err := engine.ContainerList(ctx, container.ListOptions{All: true, Filters: ours})
	if err != nil {
		return nil, fmt.Errorf("list containers: %w", err)
	}
	for _, c := range containers {
		if (CleanOptions{}).selects(c.Labels) {
			names = append(names, strings.TrimPrefix(strings.Join(c.Names, ","), "/"))
		}
	}
	slices.Sort(names)
	return names, nil
}

// selects reports whether to remove what has these labels.
func (o CleanOptions) selects(labels map[string]string) bool {
	return o.Force || !remains.OwnerMayBeAlive(labels[labelChecker])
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
