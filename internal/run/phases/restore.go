package phases

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clock"
)

// restore is the [procedure] that restores all nodes from a backup.
type restore struct {
	*emergency
	name    string // of the backup, below the directory of each host
	content []byte
}

// backupTries is how often a backup is attempted, since an election may interrupt it.
const backupTries = 3

func (*restore) probes() (serves, kept string) { return histories.RestoreServes, histories.RestoreKept }

func (s *restore) file(node string) string { return path.Join(s.run.Hosts.Host(node).Dir(), s.name) }

// saveSourceData takes the backup, and copies it to every host.
func (s *restore) saveSourceData(ctx context.Context, source string) (lost []string, proof string, err error) {
	r := s.run
	err = s.act(ctx, func(ctx context.Context) (err error) {
		for try := 1; ; try++ {
			s.name = fmt.Sprintf("backup-%d-%d", s.step.ID, try) // a tool may refuse to replace a file
			err = s.backUp(ctx, source)
			if err == nil || try == backupTries || !clock.Sleep(ctx, r.Clock, r.AnswerTimeout) {
				return err
			}
		}
	})
	if err != nil {
		return nil, "", fmt.Errorf("take a backup of %s: %w", source, err)
	}
	err = s.onEach(ctx, r.Nodes, func(ctx context.Context, node string) error {
		return r.WriteFile(ctx, node, s.name, s.content)
	})
	if err != nil {
		return nil, "", fmt.Errorf("copy the backup: %w", err)
	}
	return r.Nodes, fmt.Sprintf("its backup has %d bytes, and all nodes were killed", len(s.content)), nil
}

func (s *restore) backUp(ctx context.Context, source string) (err error) {
	r := s.run
	s.content, err = r.Can.Restore.Backup(ctx, r.Hosts, source, s.file(source))
	if err == nil && s.content == nil {
		s.content, err = r.ReadFile(ctx, source, s.name)
	}
	if err == nil && len(s.content) == 0 {
		err = errors.New("it is empty")
	}
	return err
}

func (s *restore) start(ctx context.Context, _ string) (started []string, err error) {
	r := s.run
	can := r.Can.Restore
	s.continueRevisions(can.KeepsRevisions)
	defer func() { s.content = nil }()
	s.nodes.Found(r.Nodes...)
	if can.Prepare == nil {
		err = r.Start(ctx, s)
	} else {
		err = s.startPrepared(ctx)
	}
	if _, silent := errors.AsType[*NodeError](err); silent && can.Load == nil {
		return r.Nodes, nil // the nodes have the backup, so the demand that follows judges them
	}
	if err == nil && can.Load != nil {
		err = s.act(ctx, s.load)
	}
	return r.Nodes, err
}

func (s *restore) startPrepared(ctx context.Context) error {
	r := s.run
	err := s.onEach(ctx, r.Nodes, func(ctx context.Context, node string) error {
		return r.Can.Restore.Prepare(ctx, r.Hosts, node, s.file(node))
	})
	if err != nil {
		return fmt.Errorf("prepare the data from the backup: %w", err)
	}
	return s.onEach(ctx, r.Nodes, s.Launch)
}

// Launch implements [Launcher].
func (s *restore) Launch(ctx context.Context, node string) error {
	if first := s.run.Can.Restore.Process; first != nil {
		return s.startAs(ctx, node, first(s.run.Hosts, node, s.file(node)))
	}
	return s.nodes.Start(ctx, node)
}

// LastLines implements [Launcher]. The report of a run has the logs.
func (*restore) LastLines(context.Context, string) ([]string, error) {
	return nil, errors.ErrUnsupported
}

// load loads the backup into the new cluster. An attempt with an unknown result is not repeated, because it might take
// effect after the clients have continued.
func (s *restore) load(ctx context.Context) error {
	r := s.run
	if err := r.demandAnyWrite(ctx, r.Nodes, r.ReadyLimit); err != nil {
		return fmt.Errorf("the new cluster does not serve before the backup is loaded: %w", err)
	}
	nodes := r.leaderFirst(r.Nodes)
	for try := 0; ; try++ {
		node := nodes[try%len(nodes)]
		err := r.Can.Restore.Load(ctx, r.Hosts, node, s.file(node), s.content)
		if err == nil {
			return nil
		}
		if histories.Outcome(err) != histories.Fail || !clock.Sleep(ctx, r.Clock, probePause) {
			return fmt.Errorf("load the backup on %s: %w", node, err)
		}
	}
}

func (s *restore) complete(ctx context.Context, source string) (proof []string, err error) {
	nodes := s.run.Nodes
	line := fmt.Sprintf("%s: restored from the backup of %s, and serving", strings.Join(nodes, " "), source)
	return []string{line}, s.onEach(ctx, nodes, s.nodes.AwaitServing)
}
