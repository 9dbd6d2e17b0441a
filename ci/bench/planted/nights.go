package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/results"
)

const (
	playedNights     = 10
	harmlessPerNight = 3
	nightBudget      = "5m"
	// A bug is added before every second night, from the second one, and fixed bugLifetime nights later.
	nightlyBugs = 4
	bugLifetime = 3
)

// A life says in which nights, from 1, something has happened to a bug. 0 means never.
type life struct {
	bug                               bug
	name, commit                      string
	added, fixed, found, traced, gone int
}

// playNights commits four bugs of one library and their fixes among harmless commits, and runs a night after each day.
// It fails if a night names an innocent commit, or calls a bug gone before its fix.
func playNights(ctx context.Context, bugs map[string]bug, checkers []string) error {
	names := slices.Sorted(maps.Keys(bugs))
	first := bugs[names[0]]
	if len(checkers) != 1 || len(names) != nightlyBugs || first.isReal() {
		return fmt.Errorf("want one checker with -nights, and a -run that selects %d bugs of one library", nightlyBugs)
	}
	dir := filepath.Join(*outDir, "nights")
	job := nightlyJob{checker: checkers[0], system: first.System, repository: filepath.Join(dir, "raft")}
	if err := first.createRepository(ctx, job.repository); err != nil {
		return err
	}
	if err := job.generate(ctx); err != nil {
		return err
	}
	editable, err := first.otherFiles(job.repository)
	if err != nil {
		return err
	}
	var lives []*life
	for i, name := range names {
		added := min(2+2*i, playedNights-bugLifetime)
		lives = append(lives, &life{bug: bugs[name], name: name, added: added, fixed: added + bugLifetime})
		editable = slices.DeleteFunc(editable, func(path string) bool { return filepath.Base(path) == bugs[name].File })
	}
	random := rand.New(rand.NewPCG(1, 0))
	var mistakes []error
	var starts []time.Time
	for night := 1; night <= playedNights; night++ {
		// The bugs and their fixes come before a random one of the harmless commits.
		position := random.IntN(harmlessPerNight)
		for i := range harmlessPerNight {
			if i == position {
				if err := commitDue(ctx, job.repository, lives, night); err != nil {
					return err
				}
			}
			if err := commitHarmless(ctx, job.repository, fmt.Sprint("Change of day ", night), editable, random); err != nil {
				return err
			}
		}
		record, err := job.run(ctx, filepath.Join(dir, fmt.Sprint("night", night)), night)
		if err != nil {
			return fmt.Errorf("night %d: %w", night, err)
		}
		fmt.Printf("night %2d  %6s  %s\n", night, record.Spent.Round(time.Second), record.Headline())
		starts = append(starts, record.Started)
		for _, test := range record.Tests {
			for _, f := range test.Failures {
				fmt.Printf("          %s, %s, %d of %d variants, commit %.12s: %s\n", test.Cluster, f.State, f.Failed, f.Tried,
					cmp.Or(f.Culprit, "unknown"), f.Title)
				mistakes = append(mistakes, noteFailure(lives, f, starts))
			}
		}
	}
	fmt.Printf("\n%-36s %5s %5s %6s %5s %5s\n", "bug", "added", "found", "traced", "fixed", "gone")
	for _, l := range lives {
		fmt.Printf("%-36s %5d %5d %6d %5d %5d\n", l.name, l.added, l.found, l.traced, l.fixed, l.gone)
	}
	return errors.Join(mistakes...)
}

// commitDue commits the bugs and the fixes that are due before a night.
func commitDue(ctx context.Context, dir string, lives []*life, night int) (err error) {
	for _, l := range lives {
		switch night {
		case l.added:
			if err := l.bug.commit(ctx, dir, "Change "+l.bug.File); err != nil {
				return err
			}
			l.commit, err = git(ctx, dir, "rev-parse", "HEAD")
		case l.fixed:
			_, err = git(ctx, dir, "revert", "--no-edit", l.commit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// noteFailure adds a failure of the latest night to the life of its bug, which only its commit identifies. starts has
// the beginning of each night so far.
func noteFailure(lives []*life, f *results.NightFailure, starts []time.Time) error {
	night := len(starts)
	if f.Culprit == "" {
		return nil
	}
	i := slices.IndexFunc(lives, func(l *life) bool { return l.commit == f.Culprit })
	if i < 0 {
		return fmt.Errorf("night %d names the innocent commit %s", night, f.Culprit)
	}
	l := lives[i]
	l.found = cmp.Or(l.found, 1+slices.IndexFunc(starts, f.Since.Equal))
	l.traced = cmp.Or(l.traced, night)
	if f.State != results.FailureGone {
		return nil
	}
	l.gone = night
	if night < l.fixed {
		return fmt.Errorf("night %d calls %s gone before its fix", night, l.name)
	}
	return nil
}
