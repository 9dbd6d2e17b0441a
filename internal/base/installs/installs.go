// Package installs makes sure that the install command of a system gives the program of its own checkout.
//
// Several checkouts can share a build directory, as the user's checkout and the work tree of a bisection do. Most build
// tools compare the times of files, so they take the newer results of the other checkout for current. [Build.Run]
// therefore records each build. If another checkout has been built since the last build of this one, it lends the files
// that differ a new time while the command runs, so that the tool compiles them again. Afterwards they have their own
// times again. If the result is still the other checkout's program, it returns an error, because a verdict would be
// about the wrong code.
package installs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// A Build is the install command of a system in one checkout.
type Build struct {
	// System is the name of the system, which all of its checkouts have in common.
	System string
	// Dir is the directory of the command.
	Dir string
	// Cache is the directory below which the records of all builds are kept.
	Cache string
	// Command runs the install command.
	Command func() error
	// Products returns the paths of the files that the nodes get, by their names on a node.
	Products func() map[string]string
}

// Run runs the command, and runs it again if it may have reused the results of another checkout. Outside of a Git
// checkout it only runs the command, because no other commit can have been built then.
func (b Build) Run(ctx context.Context) error {
	own, isCheckout := describe(ctx, b.Dir)
	if !isCheckout {
		return b.Command()
	}
	if err := timesOf(b.Cache, own.Root).recover(ctx); err != nil {
		return fmt.Errorf("%s: install: %w", b.System, err)
	}
	log := openLog(b.Cache, b.System)
	others := log.builtElsewhereSince(own.Root)
	// A build that fails or is killed can leave results behind too.
	log.begin(own)
	if err := b.buildAfter(ctx, others, log.programsOf(own), &own); err != nil {
		return err
	}
	if err := b.checkOrigin(log, others, own); err != nil {
		return err
	}
	log.finish(own)
	return nil
}

// buildAfter builds the checkout, and sets the programs of own. earlier has the programs that the same source has given
// here before. If the command gives those again, no file needs a new time.
func (b Build) buildAfter(ctx context.Context, others []record, earlier map[string]string, own *record) error {
	build := func() error {
		if err := b.Command(); err != nil {
			return err
		}
		own.Programs = digestsOf(b.Products())
		return nil
	}
	suspect := differingFiles(ctx, *own, others)
	if len(suspect) == 0 {
		return build()
	}
	if len(earlier) > 0 && build() == nil && maps.Equal(own.Programs, earlier) {
		return nil
	}
	announce.Build(ctx, "%s from the files of this checkout, because another commit was built meanwhile", b.System)
	giveBack, err := timesOf(b.Cache, own.Root).lend(ctx, suspect)
	if err != nil {
		return fmt.Errorf("%s: install: another commit was built since the last run, and its results may be reused, so "+
			"the files that differ need a new time during the build: %w", b.System, err)
	}
	err = build()
	return errors.Join(err, giveBack())
}

// checkOrigin returns an error if a program is one that another source has given, although this source has given a
// different one. The first condition alone is not enough, because two commits often differ only in their documents.
func (b Build) checkOrigin(log *buildLog, others []record, own record) error {
	sameSource := lists.Filter(log.records, func(r record) bool { return r.Source == own.Source })
	for _, name := range slices.Sorted(maps.Keys(own.Programs)) {
		digest := own.Programs[name]
		hasAnother := func(r record) bool { return r.Programs[name] != "" && r.Programs[name] != digest }
		hasThis := func(r record) bool { return r.Programs[name] == digest }
		if !slices.ContainsFunc(sameSource, hasAnother) || slices.ContainsFunc(sameSource, hasThis) {
			continue
		}
		if at := slices.IndexFunc(others, hasThis); at >= 0 {
			return fmt.Errorf("%s: install: %s is the file that was built from commit %.12s in %s, and not from this "+
				"checkout. The two builds seem to share a directory, so empty it, and run the command again. If the file is "+
				"right, remove %s", b.System, name, others[at].Commit, others[at].Root, log.dir)
		}
	}
	return nil
}
