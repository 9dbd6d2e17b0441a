package harness

import (
	"cmp"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

// This file lets a run repeat in another checkout than the one that made it, as when it comes from a CI job.

// counterpart returns the path in the present checkout that corresponds to a missing path in another one. It returns
// the path itself if that exists or has no counterpart. The present checkout has the copied run or the working
// directory. If the other checkout is unknown, as without Git, the longest end of the path that exists here counts.
func counterpart(path, checkout, run string) string {
	if !filepath.IsAbs(path) || files.Exists(path) {
		return path
	}
	for _, inner := range innerPaths(path, checkout) {
		for _, near := range []string{".", run} {
			dir := workcopy.Locate("", near)
			root, _ := files.Checkout(dir)
			root = cmp.Or(root, workcopy.Locate("", "."))
			if found := filepath.Join(root, inner); files.Exists(found) {
				return found
			}
		}
	}
	return path
}

// innerPaths returns what a path can be relative to the root of its checkout, the longest first.
func innerPaths(path, checkout string) (all []string) {
	if inner, err := filepath.Rel(checkout, path); err == nil && filepath.IsLocal(inner) {
		return []string{inner}
	}
	names := strings.Split(filepath.ToSlash(path), "/")
	for i := 1; i < len(names); i++ {
		all = append(all, filepath.Join(names[i:]...))
	}
	return all
}

// relocateCopy lets the system file of a run refer to the present checkout, if its original is only there.
func relocateCopy(spec *command.Spec, run string) {
	origin := spec.CopyOf
	if origin == nil {
		return
	}
	file := counterpart(origin.File, origin.Checkout, run)
	inner, err := filepath.Rel(filepath.Dir(origin.File), spec.Directory)
	if file == origin.File || err != nil {
		return
	}
	if inner == "." || !files.Exists(spec.Directory) {
		spec.Directory = filepath.Join(filepath.Dir(file), inner)
	}
	origin.File = file
	origin.Checkout, _ = files.Checkout(filepath.Dir(file))
}

// Relocate adapts the saved plan of a run to the present checkout. It replaces the paths of a working copy, of programs
// and of the results if they do not exist on this machine. It does nothing if the directory has no run.
func Relocate(p *Plan, run Directory) {
	facts, factsErr := rundir.LoadFacts(run)
	saved, planErr := rundir.LoadPlan(run.Plan())
	if factsErr != nil || planErr != nil {
		return
	}
	if source := facts.WorkingCopy; source != nil && p.SystemVersion == saved.SystemVersion {
		p.SystemVersion = counterpart(p.SystemVersion, cmp.Or(source.Checkout, source.Directory), string(run))
	}
	for program, savedPath := range map[*string]string{
		&p.NodeBinary: saved.NodeBinary, &p.AgentBinary: saved.AgentBinary, &p.UpgradeTo: saved.UpgradeTo,
	} {
		if *program == savedPath { // Any other path is the user's own choice.
			*program = counterpart(savedPath, "", string(run))
		}
	}
	if p.Runs == saved.Runs && filepath.IsAbs(p.Runs) && !files.Exists(p.Runs) {
		p.Runs = DefaultPlan().Runs
	}
}
