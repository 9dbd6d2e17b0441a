package bisect

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/files"
)

// This file keeps the builds of a bisection out of a directory that Cargo shares between checkouts. Cargo compares the
// times of files, so it would take the program of another commit for that of the user's checkout. For other build
// tools, package installs corrects the next run.

// A redirection replaces a shared build directory by one of the bisection.
type redirection struct {
	move
	// variable names the environment variable that selects the directory.
	variable string
}

// sharedCargoDirs returns the redirections for the directories outside of a work tree that Cargo would use in dir.
func sharedCargoDirs(ctx context.Context, tree *workTree, dir string) (all []redirection) {
	configured := askCargo(ctx, dir)
	add := func(variable string, settings ...string) {
		at := slices.IndexFunc(settings, func(path string) bool { return path != "" })
		if at < 0 || !filepath.IsAbs(settings[at]) || files.IsBelow(settings[at], tree.temporary.Path) {
			return
		}
		own := filepath.Join(tree.temporary.Path, variable)
		all = append(all, redirection{move{filepath.Clean(settings[at]), own}, variable})
	}
	add("CARGO_TARGET_DIR", os.Getenv("CARGO_TARGET_DIR"), os.Getenv("CARGO_BUILD_TARGET_DIR"), configured.Target)
	if configured.Build == configured.Target {
		// The intermediate results follow the target directory.
		configured.Build = ""
	}
	add("CARGO_BUILD_BUILD_DIR", os.Getenv("CARGO_BUILD_BUILD_DIR"), configured.Build)
	return all
}

// cargoDirs is the part of the output of cargo metadata that names the build directories.
type cargoDirs struct {
	Target string `json:"target_directory"`
	Build  string `json:"build_directory"`
}

// askCargo returns the directories that the configuration files of Cargo select. They are empty if dir is not within a
// package of Cargo.
func askCargo(ctx context.Context, dir string) (dirs cargoDirs) {
	command := exec.CommandContext(ctx, "cargo", "metadata", "--no-deps", "--offline", "--format-version=1")
	command.Dir = dir
	out, err := command.Output()
	if err != nil || json.Unmarshal(out, &dirs) != nil {
		return cargoDirs{}
	}
	return dirs
}

// isBypassedBy reports whether a program has come from the shared directory in spite of the redirection, as it does if
// a script names that directory. All commits would then get the user's own program.
func (r redirection) isBypassedBy(program string) bool {
	return hasCopy(r.from, program) && !hasCopy(r.to, program)
}

// hasCopy reports whether a target directory has a program with the content of a file. Cargo puts programs into the
// directory of a profile, which may be below that of a platform.
func hasCopy(target, file string) bool {
	wanted, err := os.Stat(file)
	if err != nil {
		return false
	}
	digest, err := files.Checksum(file)
	if err != nil {
		return false
	}
	native, _ := filepath.Glob(filepath.Join(target, "*", "*"))
	others, _ := filepath.Glob(filepath.Join(target, "*", "*", "*"))
	return slices.ContainsFunc(append(native, others...), func(path string) bool {
		info, err := os.Stat(path)
		if err != nil || info.Size() != wanted.Size() {
			return false
		}
		other, err := files.Checksum(path)
		return err == nil && other == digest
	})
}
