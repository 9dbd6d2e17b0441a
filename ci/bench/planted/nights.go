package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/reports"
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
	dir, err := filepath.Abs(filepath.Join(*outDir, "nights"))
	if err != nil {
		return err
	}
	s := search{checker: checkers[0], system: first.System, workingCopy: filepath.Join(dir, "raft"), dir: dir}
	if err := first.createRepository(ctx, s.workingCopy); err != nil {
		return err
	}
	editable, err := first.otherFiles(s.workingCopy)
	if err != nil {
		return err
	}
	var lives []*life
	for i, name := range names {
		added := min(2+2*i, playedNights-bugLifetime)
		lives = append(lives, &life{name: name, added: added, fixed: added + bugLifetime})
		editable = slices.DeleteFunc(editable, func(path string) bool { return filepath.Base(path) == bugs[name].File })
	}
	random := rand.New(rand.NewPCG(1, 0))
	var mistakes []error
	var starts []time.Time
	for night := 1; night <= playedNights; night++ {
		for range harmlessPerNight {
			if err := commitHarmless(ctx, s.workingCopy, fmt.Sprint("Change of day ", night), editable, random); err != nil {
				return err
			}
		}
		for _, l := range lives {
			if err := l.commitDue(ctx, bugs[l.name], s.workingCopy, night); err != nil {
				return err
			}
		}
		_, output, err := s.runChecker(ctx, fmt.Sprint("night", night), "nightly", "--search", "--system", s.system,
			"--system-version", ".", "--known", "shipped", "--only", "*-virtual", "--budget", nightBudget,
			"--runs", filepath.Join(dir, "runs"), "--seed", fmt.Sprint(night))
		var record reports.Night
		if err := cmp.Or(err, json.Unmarshal(output, &record)); err != nil {
			return fmt.Errorf("night %d: %w", night, err)
		}
		fmt.Printf("night %2d  %6s  %s\n", night, record.Spent.Round(time.Second), record.Headline())
		starts = append(starts, record.Started)
		for _, f := range record.Tests[0].Failures {
			mistakes = append(mistakes, noteFailure(lives, f, starts))
		}
	}
	fmt.Printf("\n%-36s %5s %5s %6s %5s %5s\n", "bug", "added", "found", "traced", "fixed", "gone")
	for _, l := range lives {
		fmt.Printf("%-36s %5d %5d %6d %5d %5d\n", l.name, l.added, l.found, l.traced, l.fixed, l.gone)
	}
	return errors.Join(mistakes...)
}

// commitDue commits the bug or its fix, if that is due before a night.
func (l *life) commitDue(ctx context.Context, b bug, dir string, night int) (err error) {
	switch night {
	case l.added:
		if err := b.commit(ctx, dir, "Change "+b.File); err != nil {
			return err
		}
		l.commit, err = git(ctx, dir, "rev-parse", "HEAD")
	case l.fixed:
		_, err = git(ctx, dir, "revert", "--no-edit", l.commit)
	}
	return err
}

// noteFailure adds a failure of the latest night to the life of its bug, which only its commit identifies. starts has
// the beginning of each night so far.
func noteFailure(lives []*life, f *reports.NightFailure, starts []time.Time) error {
	night := len(starts)
	if f.Culprit == "" {
		fmt.Printf("          %s, without a commit: %s\n", f.State, f.Title)
		return nil
	}
	i := slices.IndexFunc(lives, func(l *life) bool { return l.commit == f.Culprit })
	if i < 0 {
		return fmt.Errorf("night %d names the innocent commit %s", night, f.Culprit)
	}
	l := lives[i]
	l.found = cmp.Or(l.found, 1+slices.IndexFunc(starts, f.Since.Equal))
	l.traced = cmp.Or(l.traced, night)
	if f.State != reports.FailureGone {
		return nil
	}
	l.gone = night
	if night < l.fixed {
		return fmt.Errorf("night %d calls %s gone before its fix", night, l.name)
	}
	return nil
}
