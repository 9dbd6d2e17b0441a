package deploy

// This file removes what a killed checker has left on this machine.

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/clusters/remains"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// Prefixes of the temporary directories of runs.
const (
	TemporaryRunPrefix = "capsize-look-"   // the run directory of checker doctor and checker conform
	tracesPrefix       = "capsize-traces-" // links to the traces of running nodes
)

// CleanRuns removes what local runs in a directory left when their checker was killed: the hosts'
// directories with the nodes' data, and the processes that run from there. It returns the removed
// paths. Recorded files remain, and so does the data of runs with --keep-data. Unless force is set,
// Runs skips active runs.
func CleanRuns(ctx context.Context, runs string, force bool) (removed []string, err error) {
	var problems []error
	err = filepath.WalkDir(runs, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || !entry.IsDir() {
			return err
		}
		dir := rundir.Directory(path)
		if _, err := os.Stat(dir.Facts()); err != nil {
			return nil // not a run directory; it may contain some
		}
		gone, err := clean(ctx, dir, force)
		if err != nil {
			problems = append(problems, err)
		} else if gone {
			removed = append(removed, dir.Cluster())
		}
		return fs.SkipDir
	})
	return removed, errors.Join(append(problems, err)...)
}

// clean removes the hosts' directories of a local run that is not active.
func clean(ctx context.Context, d rundir.Directory, force bool) (bool, error) {
	hosts, err := filepath.Abs(d.Cluster())
	if err == nil {
		hosts, err = filepath.EvalSymlinks(hosts) // the kernel reports programs by this path
	}
	if errors.Is(err, fs.ErrNotExist) || d.InProgress() && !force {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	var plan struct {
		KeepData bool `yaml:"keep-data"`
	}
	text, err := yamlfile.Read(d.Plan())
	if err == nil {
		err = yaml.Unmarshal(text, &plan)
	}
	if err != nil || plan.KeepData {
		return false, err
	}
	facts, err := rundir.LoadFacts(d)
	if err != nil {
		return false, err
	}
	return true, remains.Remove(ctx, remains.Local, facts.ID, hosts)
}

// CleanTemporary removes the temporary directories of killed checkers on this machine, and returns
// their paths.
func CleanTemporary() (removed []string, err error) {
	cache := scratch.CacheDir()
	var problems []error
	for _, dir := range []struct{ parent, prefix string }{
		{filepath.Join(cache, "bin"), build.DirPrefix}, {filepath.Join(cache, "nodes"), build.DirPrefix},
		{filepath.Join(cache, "releases"), build.DirPrefix}, {filepath.Join(cache, "source"), build.DirPrefix},
		{filepath.Join(cache, "simulations"), build.DirPrefix},
		{filepath.Join(cache, "bisect"), build.DirPrefix},
		{os.TempDir(), TemporaryRunPrefix}, {os.TempDir(), "capsize-mutant-"}, {os.TempDir(), "capsize-nightly-"},
		{os.TempDir(), tracesPrefix}, {os.TempDir(), "capsize-volume-"}, {os.TempDir(), build.PinnedPrefix},
	} {
		gone, err := scratch.Clean(dir.parent, dir.prefix)
		removed, problems = append(removed, gone...), append(problems, err)
	}
	return removed, errors.Join(problems...)
}
