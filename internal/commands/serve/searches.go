package serve

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/site"
	"github.com/capsize-raft/capsize/internal/results"
)

// This file shows the searches and the nights that are in progress. They rewrite their own pages every few seconds.

// reloadSeconds is how often a browser loads the page of a search or a night that is in progress.
const reloadSeconds = "5"

// searches lists the latest searches with their verdicts.
func (s *Server) searches() []site.Search {
	var list []site.Search
	for _, page := range s.pages(rundir.SearchesName, rundir.SearchPage) {
		search := site.Search{Directory: page, GoesOn: s.store.Directory(page.Path).InProgress()}
		_ = json.Unmarshal(s.read(page.Path+"/"+rundir.SearchRecord), &search.Result) // the link works without it
		list = append(list, search)
	}
	return list
}

// isLasting reports whether the page of a search remains. A night removes those of the variants of its failures.
func isLasting(search site.Search) bool { return !strings.HasSuffix(search.Result.Name, results.Again) }

// withoutTemporary leaves out the tests that an active search has not decided to keep. It removes most of them within
// seconds, so a link to one would lead nowhere.
func withoutTemporary(runs []site.Run, searches []site.Search) []site.Run {
	return lists.Filter(runs, func(run site.Run) bool {
		return run.Verdict != "" || !slices.ContainsFunc(searches, func(search site.Search) bool {
			return search.GoesOn && strings.HasPrefix(run.Path, search.Result.Name+"-")
		})
	})
}

// activeNights returns those of some nightly runs that are in progress, with what they have found so far.
func (s *Server) activeNights(nights []site.Directory) (active []site.Search) {
	for _, page := range nights {
		var night results.Night
		if !s.store.Directory(page.Path).InProgress() || json.Unmarshal(s.read(page.Path+"/nightly.json"), &night) != nil {
			continue
		}
		row := site.Search{Directory: page, GoesOn: true}
		row.Result.Verdict = night.Verdict()
		row.Result.Headline = night.Headline()
		active = append(active, row)
	}
	return active
}
