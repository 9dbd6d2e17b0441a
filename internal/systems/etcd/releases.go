package etcd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/wait"
)

// versions is a node's answer about releases.
type versions struct {
	Server  string `json:"etcdserver"`  // of the node
	Cluster string `json:"etcdcluster"` // the earliest of all nodes when the leader last compared them
	Storage string `json:"storage"`     // of the data; since 3.6
}

func (s *System) versions(ctx context.Context, c clusters.Cluster, node string) (v versions, err error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	err = s.web.GetJSON(ctx, baseOf(c, node)+"/version", nil, &v)
	return v, err
}

// release asks a node for its release.
func (s *System) release(ctx context.Context, c clusters.Cluster, node string) (string, error) {
	v, err := s.versions(ctx, c, node)
	return v.Server, err
}

var minorForm = lazy.Compile(`\b3\.(\d+)\.\d+`)

func minorIn(text string) (int, error) {
	part := minorForm.FindStringSubmatch(text)
	if part == nil {
		return 0, fmt.Errorf("%q names no release", text)
	}
	return strconv.Atoi(part[1])
}

// isAtLeast reports whether a version is known to belong to a minor release of etcd 3, or to a later one.
func isAtLeast(version string, minor int) bool {
	own, err := minorIn(strings.TrimPrefix(releaseOf(version), "v"))
	return err == nil && own >= minor
}

// downgradable is the first minor release whose members can return to the one before.
const downgradable = 6

// downgrade lets the cluster return to the release of this system. While a member still has its minor release, the
// cluster has not adopted a later one, and the others can return at any time. Since 3.6 a return is possible afterwards
// too: it must be enabled, and the members migrate their data first. See https://etcd.io/docs/v3.6/downgrades/.
func (s *System) downgrade(ctx context.Context, c clusters.Cluster) error {
	own, err := s.Version(ctx)
	if err != nil {
		return err
	}
	to, err := minorIn(own)
	if err != nil {
		return err
	}
	from, through := 0, ""
	for _, node := range c.Nodes() {
		v, err := s.versions(ctx, c, node)
		if err != nil {
			continue // it is down, or cut off
		}
		minor, err := minorIn(v.Server)
		if err != nil {
			return err
		}
		if minor <= to {
			return nil
		}
		from, through = minor, node
	}
	switch {
	case through == "":
		return errors.New("no member answers")
	case from < downgradable || from > to+1:
		return fmt.Errorf("etcd cannot return from 3.%d to 3.%d", from, to)
	}
	return s.enableDowngrade(ctx, c, through, fmt.Sprintf("3.%d.0", to))
}

const (
	downgradeLimit = 15 * time.Second
	downgradePoll  = 200 * time.Millisecond
)

// enableDowngrade enables the return to a release, and waits until all members have migrated their data. The request is
// refused until the cluster has adopted the later release, seconds after its last member was upgraded.
func (s *System) enableDowngrade(ctx context.Context, c clusters.Cluster, through, to string) error {
	ctx, cancel := context.WithTimeout(ctx, downgradeLimit)
	defer cancel()
	api := client{web: s.web, base: baseOf(c, through)}
	enabled := false
	for {
		var waiting error
		if !enabled {
			waiting = api.call(ctx, "/v3/maintenance/downgrade", map[string]any{"action": "ENABLE", "version": to},
				new(struct{}))
			enabled = waiting == nil
		}
		for _, node := range c.Nodes() {
			if v, err := s.versions(ctx, c, node); enabled && (err != nil || v.Storage != to) {
				waiting = fmt.Errorf("%s has not migrated its data from %q", node, v.Storage)
			}
		}
		if waiting == nil {
			return nil
		}
		if !wait.Sleep(ctx, downgradePoll) {
			return fmt.Errorf("etcd has not enabled the return to %s within %s: %w", to, downgradeLimit, waiting)
		}
	}
}
