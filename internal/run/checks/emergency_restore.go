package checks

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

var (
	restoreServes = demands.Demand{
		Key: histories.RestoreServes, Checker: demands.Emergencies, Class: demands.Liveness,
		Met:     "the cluster served after each restore from a backup of NODE",
		Unmet:   "the cluster did not serve after its restore from a backup of NODE",
		Excuses: demands.DuringFaults | demands.NeedsEveryNode,
	}
	restoreKept = demands.Demand{
		Key: histories.RestoreKept, Checker: demands.Emergencies, Class: demands.Safety,
		Met:   "each restore kept the last write",
		Unmet: "the restore from a backup of NODE lost a write",
	}
)

// restore is the [procedure] that restores all nodes from a backup.
type restore struct {
	*emergency
	// name is the name of the backup's file, below the directory of each host.
	name    string
	content []byte
}

// backupTries is how often a backup is attempted, since an election may interrupt it.
const backupTries = 3

func (*restore) probes() (serves, kept demands.Demand) { return restoreServes, restoreKept }

func (s *restore) file(node string) string { return path.Join(s.Hosts.Host(node).Dir(), s.name) }

// saveSourceData takes the backup, and copies it to every host.
func (s *restore) saveSourceData(ctx context.Context, source string) (lost []string, proof string, err error) {
	err = s.act(ctx, func(ctx context.Context) (err error) {
		for try := 1; ; try++ {
			// Each try has a new name, because a tool may refuse to replace a file.
			s.name = fmt.Sprintf("backup-%d-%d", s.planned.ID, try)
			err = s.backUp(ctx, source)
			if err == nil || try == backupTries || !s.Sleep(ctx, s.AnswerTimeout) {
				return err
			}
		}
	})
	if err != nil {
		return nil, "", fmt.Errorf("take a backup of %s: %w", source, err)
	}
	err = s.onEach(ctx, s.Nodes, func(ctx context.Context, node string) error {
		return s.WriteFile(ctx, node, s.name, s.content)
	})
	if err != nil {
		return nil, "", fmt.Errorf("copy the backup: %w", err)
	}
	return s.Nodes, fmt.Sprintf("its backup has %d bytes, and all nodes were killed", len(s.content)), nil
}

func (s *restore) backUp(ctx context.Context, source string) (err error) {
	s.content, err = s.Can.Restore.Backup(ctx, s.Hosts, source, s.file(source))
	if err == nil && s.content == nil {
		s.content, err = s.ReadFile(ctx, source, s.name)
	}
	if err == nil && len(s.content) == 0 {
		err = errors.New("it is empty")
	}
	return err
}

func (s *restore) start(ctx context.Context, _ string) (started []string, err error) {
	can := s.Can.Restore
	s.RevisionsRestarted.CompareAndSwap(false, !can.KeepsRevisions)
	defer func() { s.content = nil }()
	s.nodes.Found(s.Nodes...)
	if can.Prepare == nil {
		err = s.Starter.Start(ctx, s)
	} else {
		err = s.startPrepared(ctx)
	}
	if _, silent := errors.AsType[*launch.NodeError](err); silent && can.Load == nil {
		// The nodes already have the backup, so the demand that follows judges their silence.
		return s.Nodes, nil
	}
	if err == nil && can.Load != nil {
		err = s.act(ctx, s.load)
	}
	return s.Nodes, err
}

func (s *restore) startPrepared(ctx context.Context) error {
	err := s.onEach(ctx, s.Nodes, func(ctx context.Context, node string) error {
		return s.Can.Restore.Prepare(ctx, s.Hosts, node, s.file(node))
	})
	if err != nil {
		return fmt.Errorf("prepare the data from the backup: %w", err)
	}
	return s.onEach(ctx, s.Nodes, s.Launch)
}

// Launch implements [launch.Launcher].
func (s *restore) Launch(ctx context.Context, node string) error {
	if first := s.Can.Restore.Process; first != nil {
		return s.startAs(ctx, node, first(s.Hosts, node, s.file(node)))
	}
	return s.nodes.Start(ctx, node)
}

// LastLines implements [launch.Launcher]. It quotes nothing, because the report of the run has the logs.
func (*restore) LastLines(context.Context, string) ([]string, error) {
	return nil, errors.ErrUnsupported
}

// load loads the backup into the new cluster. An attempt with an unknown result is not repeated, because it might take
// effect after the clients have continued.
func (s *restore) load(ctx context.Context) error {
	if err := s.Requests.DemandWrite(ctx, s.Nodes, s.ReadyLimit); err != nil {
		return fmt.Errorf("the new cluster does not serve before the backup is loaded: %w", err)
	}
	nodes := s.LeaderFirst(s.Nodes)
	for try := 0; ; try++ {
		node := nodes[try%len(nodes)]
		err := s.Can.Restore.Load(ctx, s.Hosts, node, s.file(node), s.content)
		if err == nil {
			return nil
		}
		if histories.Outcome(err) != histories.Fail || !s.Sleep(ctx, probe.RetryPause) {
			return fmt.Errorf("load the backup on %s: %w", node, err)
		}
	}
}

func (s *restore) complete(ctx context.Context, source string) (proof []string, err error) {
	line := fmt.Sprintf("%s: restored from the backup of %s, and serving", strings.Join(s.Nodes, " "), source)
	return []string{line}, s.onEach(ctx, s.Nodes, s.nodes.AwaitServing)
}
