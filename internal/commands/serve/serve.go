// Package serve serves the web pages of a directory of runs. It only reads.
//
// A run directory contains text of a system that is tested with faults, and reports contain that
// text. So no file of a run gets the rights of the site. Its pages, Capsize's own reports included,
// are sandboxed by a header: their scripts can neither read other pages nor send data.
package serve

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/netutil"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/commands/store"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/site"
)

// Server serves the pages of one directory.
type Server struct {
	store    *store.Store
	root     *os.Root // neither paths nor symbolic links lead out of it
	routes   *http.ServeMux
	archives chan struct{} // has an element for each archive in progress
	watched  watched
}

const (
	maxConnections = 256 // others wait
	maxArchives    = 4   // others are rejected
)

// New returns a server for a directory of runs. It reads all digests, so that the first page is
// fast. The server must be closed.
func New(runs string) (*Server, error) {
	all, err := store.Open(runs)
	if err != nil {
		return nil, err
	}
	if _, err := all.Runs(); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(runs)
	if err != nil {
		return nil, err
	}
	s := &Server{store: all, root: root, routes: http.NewServeMux(), archives: make(chan struct{}, maxArchives)}
	s.watched.begin()
	for pattern, answer := range map[string]http.HandlerFunc{
		"/{$}":                          s.list,
		"/trends":                       s.trends,
		"/compare":                      s.compare,
		"/runs/{$}":                     toList,
		"/runs/nightly/{$}":             toList, // it lists nightly runs and comparisons
		"/runs/comparison/{$}":          toList,
		"/runs/power/{$}":               toList,
		"/runs/latest/{$}":              s.latest,
		"/runs/{name}/{$}":              s.named,
		"/runs/{name}/{time}/{file...}": s.file,
		"/live/{name}/{time}":           s.live,
		"/archive/{name}/{file}":        s.archive,
		"/nightly.svg":                  s.badge,
		"/nightly.atom":                 s.atom,
		"/site.css":                     asset("text/css; charset=utf-8"),
		"/site.js":                      asset("text/javascript; charset=utf-8"),
		"/favicon.ico": func(w http.ResponseWriter, _ *http.Request) { // browsers request it for every page
			w.Header().Del("Cross-Origin-Resource-Policy")
			w.WriteHeader(http.StatusNoContent)
		},
		"/": func(w http.ResponseWriter, _ *http.Request) { notFound(w) },
	} {
		s.routes.HandleFunc(pattern, answer)
	}
	return s, nil
}

// Close stops watching runs and closes the directory.
func (s *Server) Close() error {
	s.watched.end()
	return s.root.Close()
}

// Serve accepts connections until ctx ends. It then waits for one second for responses in progress.
func (s *Server) Serve(ctx context.Context, listener net.Listener) error {
	server := &http.Server{
		Handler: checkRequest(s.routes, isLoopback(listener.Addr())), ReadHeaderTimeout: 10 * time.Second,
		IdleTimeout: time.Minute, MaxHeaderBytes: 64 << 10,
	}
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(netutil.LimitListener(listener, maxConnections)) }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	if err := server.Shutdown(grace); errors.Is(err, context.DeadlineExceeded) {
		_ = server.Close() // a download in progress
	} else if err != nil {
		return err
	}
	return nil
}

func toList(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/", http.StatusFound) }

// show sends a page.
func show(w http.ResponseWriter, status int, draw func(io.Writer) error) {
	var page bytes.Buffer
	if err := draw(&page); err != nil {
		http.Error(w, "cannot render the page: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-cache")
	w.WriteHeader(status)
	_, _ = w.Write(page.Bytes()) // the browser may have disconnected
}

func writeError(w http.ResponseWriter, status int, what, why string) {
	show(w, status, (&site.Trouble{Title: what, What: what, Why: why}).Write)
}

func notFound(w http.ResponseWriter) {
	writeError(w, http.StatusNotFound, "Page not found",
		"The run may have been removed, or the address is incomplete. The list has all runs.")
}

func asset(kind string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", kind)
		w.Header().Set("Cache-Control", "max-age=31536000, immutable") // its address changes with its content
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(site.Assets[r.URL.Path]))
	}
}

// runs returns all runs, or sends an error page.
func (s *Server) runs(w http.ResponseWriter) ([]site.Run, bool) {
	all, err := s.store.Runs()
	if err != nil {
		writeError(w, http.StatusInternalServerError, "Cannot read the runs", err.Error())
		return nil, false
	}
	runs := make([]site.Run, len(all))
	for i, run := range all {
		runs[i] = site.Run{Digest: run.Digest, Path: run.Path, GoesOn: run.InProgress}
		if !run.InProgress && (run.Verdict == "" || run.Damaged) {
			runs[i].Judge = self.Command() + " check " + words.Shell(string(s.store.Directory(run.Path)))
		}
	}
	return runs, true
}

func (s *Server) list(w http.ResponseWriter, r *http.Request) {
	if runs, ok := s.runs(w); ok {
		nights, comparisons := s.pages("nightly", "index.html"), s.pages("comparison", "comparison.html")
		searches := s.searches()
		show(w, http.StatusOK, (&site.List{
			Query: site.ParseQuery(r.URL.Query()), Runs: withoutTemporary(runs, searches), Nights: nights,
			Comparisons: comparisons, Power: s.pages("power", "index.html"), ActiveNights: s.activeNights(nights),
			Searches: lists.Filter(searches, isLasting),
		}).Write)
	}
}

// pages lists the latest nightly runs, comparisons or measurements.
func (s *Server) pages(name, main string) []site.Directory {
	const maxPages = 7
	return lists.Map(s.store.Pages(name, main, maxPages), func(page store.Page) site.Directory {
		return site.Directory{Path: page.Path, Main: main, Made: page.Made}
	})
}

func (s *Server) trends(w http.ResponseWriter, r *http.Request) {
	if runs, ok := s.runs(w); ok {
		page, _ := strconv.Atoi(r.URL.Query().Get("page")) // 0: the first
		show(w, http.StatusOK, (&site.Trends{
			Runs: runs, Searches: s.searchResults(),
			Name: r.URL.Query().Get("name"), Search: r.URL.Query().Get("q"), Shown: page,
		}).Write)
	}
}

// compare shows two runs side by side, the earlier one first.
func (s *Server) compare(w http.ResponseWriter, r *http.Request) {
	runs, ok := s.runs(w)
	if !ok {
		return
	}
	paths := r.URL.Query()["run"]
	if len(paths) != 2 || paths[0] == paths[1] {
		writeError(w, http.StatusBadRequest, "Select two runs", "Select the two runs to compare in the list.")
		return
	}
	pair := &site.Pair{}
	found := 0
	for _, run := range slices.Backward(runs) {
		if run.Path == paths[0] || run.Path == paths[1] {
			pair.Runs[found] = run
			found++
		}
	}
	if found != 2 {
		notFound(w)
		return
	}
	var schedules [2][]byte
	for side, run := range pair.Runs {
		schedules[side] = s.read(run.Path + "/schedule.yaml")
		if s.read(run.Path+"/plan.yaml") != nil {
			pair.Plans[side], _ = harness.PlanFields(s.store.Directory(run.Path)) // without it the page shows the rest
			pair.Plans[side] = secrets.Rewrite(pair.Plans[side], s.maskOf(run.Path).Text)
		}
	}
	pair.Scheduled = len(schedules[0]) > 0 && len(schedules[1]) > 0
	pair.SameFaults = bytes.Equal(schedules[0], schedules[1])
	show(w, http.StatusOK, pair.Write)
}

// latest redirects to the newest run.
func (s *Server) latest(w http.ResponseWriter, r *http.Request) {
	runs, ok := s.runs(w)
	switch {
	case ok && len(runs) > 0:
		http.Redirect(w, r, site.Address("runs", runs[0].Path)+"/", http.StatusFound)
	case ok:
		notFound(w)
	}
}

// named redirects to the list of runs with one name.
func (s *Server) named(w http.ResponseWriter, r *http.Request) {
	http.Redirect(w, r, site.Query{Name: r.PathValue("name")}.Address(), http.StatusFound)
}

// run shows the page of a run, which links to its report.
func (s *Server) run(w http.ResponseWriter, dir string) {
	runs, ok := s.runs(w)
	if !ok {
		return
	}
	page := pageOf(runs, dir)
	var err error
	if page.Files, page.More, err = s.files(dir); err != nil {
		notFound(w)
		return
	}
	for _, file := range page.Files {
		if file.Path == "report.html" || file.Path == "index.html" || file.Path == "comparison.html" {
			page.Main = file.Path
		}
	}
	facts, _ := rundir.LoadFacts(s.store.Directory(dir)) // without run.json the page shows the command of a real run
	page.Command = rundir.Command(s.store.Directory(dir), &facts)
	if page.GoesOn {
		if page.Progress, err = s.progress(page.Run); err != nil {
			writeError(w, http.StatusInternalServerError, "Cannot render the run", err.Error())
			return
		}
	}
	show(w, http.StatusOK, page.Write)
}

// pageOf returns the page of a run, with the other runs of its test.
func pageOf(runs []site.Run, dir string) *site.RunPage {
	page := &site.RunPage{Path: dir}
	for _, run := range runs {
		if run.Path == dir {
			page.Run = run
		}
	}
	for _, run := range runs {
		if page.ID != "" && run.Name == page.Name {
			page.Same = append(page.Same, run)
		}
	}
	return page
}
