package serve

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/live"
	"github.com/capsize-raft/capsize/internal/reports/site"
)

const (
	maxWatched     = 16                     // concurrent runs, for any number of viewers
	renderInterval = 500 * time.Millisecond // of the page of a run, for all viewers
	viewerTimeout  = 15 * time.Second       // since the last request, until a run is no longer followed
	readTime       = 50 * time.Millisecond  // for which the history is read while requests wait
)

// watched has the runs in progress that have viewers.
type watched struct {
	mu     sync.Mutex
	runs   map[string]*watch
	ctx    context.Context
	cancel context.CancelFunc
	work   sync.WaitGroup
}

func (w *watched) begin() {
	w.runs = make(map[string]*watch)
	w.ctx, w.cancel = context.WithCancel(context.Background())
}

func (w *watched) end() {
	w.cancel()
	w.work.Wait()
}

// watch follows the history of a run for all its viewers.
type watch struct {
	dir  harness.Directory
	mask *mask.Mask

	mu       sync.Mutex
	viewed   time.Time // time of the last request
	state    site.Progress
	follower *histories.Follower
	page     []byte
	rendered time.Time // time of page
}

// of returns the watch of a run, and starts it if there is none. It returns nil if too many runs are watched.
func (w *watched) of(run site.Run, dir harness.Directory, m *mask.Mask) *watch {
	w.mu.Lock()
	defer w.mu.Unlock()
	if one := w.runs[run.Path]; one != nil {
		return one
	}
	if len(w.runs) >= maxWatched {
		return nil
	}
	one := &watch{dir: dir, mask: m, viewed: time.Now(), state: site.Progress{Run: run}}
	if plan, err := rundir.LoadPlan(dir.Plan()); err == nil {
		one.state.Limit = plan.TimeLimit
	}
	for began := time.Now(); time.Since(began) < 6*readTime; { // so that the first page is not empty
		if behind, _ := one.step(); !behind {
			break
		}
	}
	w.runs[run.Path] = one
	w.work.Go(func() {
		one.follow(w.ctx)
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.runs, run.Path)
	})
	return one
}

// known returns the watch of a run that is already watched, or nil.
func (w *watched) known(path string) *watch {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.runs[path]
}

// follow reads the history until the run has ended or has no viewers.
func (w *watch) follow(ctx context.Context) {
	for ctx.Err() == nil {
		behind, seen := w.step()
		if !seen {
			break
		}
		if !behind {
			wait.Sleep(ctx, renderInterval/2)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.follower != nil {
		_ = w.follower.Close() // only read
		w.follower = nil
	}
}

// step reads new events for a short time. It reports whether there are more, and whether the run has viewers.
func (w *watch) step() (behind, seen bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.viewed) > viewerTimeout {
		return false, false
	}
	if w.follower == nil {
		follower, err := histories.Follow(w.dir.History())
		if err != nil {
			w.refresh()
			return false, true // the run has just started
		}
		w.follower, w.state.State = follower, live.New()
	}
	for began := time.Now(); w.follower.Next(); {
		event := w.follower.Event()
		if event.Error != "" {
			event = secrets.Rewrite(event, w.mask.Text)
		}
		w.state.State.Event(event)
		if behind = time.Since(began) > readTime; behind {
			break
		}
	}
	if err := w.follower.Err(); err != nil {
		w.state.Trouble = err.Error()
	}
	w.refresh()
	return behind, true
}

// refresh updates the state of the run that is not in its history.
func (w *watch) refresh() {
	now := time.Now()
	w.state.Since = now.Sub(w.state.Run.Started)
	if w.follower != nil && !w.follower.Header().Started.IsZero() {
		w.state.Silent = now.Sub(w.follower.Header().Started) - w.state.State.Now
		if info, err := os.Stat(w.dir.History()); err == nil {
			w.state.Behind = info.Size() - w.follower.Read()
		}
	}
	if !w.state.Run.GoesOn {
		return
	}
	inProgress := w.dir.InProgress()
	if facts, err := rundir.LoadFacts(w.dir); err == nil && !facts.Ended.IsZero() {
		w.state.Judging, w.state.Since = inProgress, facts.Ended.Sub(facts.Started)
	}
	if inProgress {
		return
	}
	w.state.Run.GoesOn = false
	if digest, err := harness.LoadDigest(w.dir); err == nil {
		w.state.Run.Digest = digest
	}
}

// render returns the part of the run's page that changes. It is cached for a short time.
func (w *watch) render() ([]byte, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.viewed = time.Now()
	if time.Since(w.rendered) < renderInterval {
		return w.page, nil
	}
	var b bytes.Buffer
	if err := w.state.Write(&b); err != nil {
		return nil, err
	}
	w.page, w.rendered = b.Bytes(), time.Now()
	return w.page, nil
}

// progress renders the state of a run.
func (s *Server) progress(run site.Run) ([]byte, error) {
	if run.GoesOn {
		if watch := s.watched.of(run, s.store.Directory(run.Path), s.maskOf(run.Path)); watch != nil {
			return watch.render()
		}
	}
	var b bytes.Buffer
	state := site.Progress{Run: run, Since: run.Took()}
	if run.GoesOn {
		state.Since, state.Trouble = time.Since(run.Started),
			"Too many runs are being watched. Close the pages of other runs."
	}
	err := state.Write(&b)
	return b.Bytes(), err
}

// live sends the part of a run's page that changes during the run.
func (s *Server) live(w http.ResponseWriter, r *http.Request) {
	dir := directory(r.PathValue("name"), r.PathValue("time"))
	if watch := s.watched.known(dir); watch != nil {
		writePart(w, watch.render)
		return
	}
	runs, ok := s.runs(w)
	if !ok {
		return
	}
	if i := slices.IndexFunc(runs, func(run site.Run) bool { return run.Path == dir }); i >= 0 {
		writePart(w, func() ([]byte, error) { return s.progress(runs[i]) })
		return
	}
	notFound(w)
}

// writePart sends a part of a page.
func writePart(w http.ResponseWriter, render func() ([]byte, error)) {
	show(w, http.StatusOK, func(w io.Writer) error {
		part, err := render()
		if err == nil {
			_, err = w.Write(part)
		}
		return err
	})
}
