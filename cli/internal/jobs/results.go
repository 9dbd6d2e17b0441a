package jobs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/harness/nightly"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/deploy/kubernetes/kubectl"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/reports"
)

// Results are what the workers of a Job have returned. Its methods join them to the result of one command.
type Results struct {
	runs    string
	client  kubectl.Client
	collect bool
	parts   []*part  // at least one
	lost    []string // why the other workers have none
}

// part is the directory of runs of one worker, on this machine.
type part struct {
	result
	dir string
}

// local returns a text without the worker's prefix of paths.
func (p *part) local(text string) string {
	return strings.NewReplacer(p.Mirror+"/", "/", p.Mirror, "/").Replace(text)
}

// fetch copies the results of a pod.
func (r *run) fetch(ctx context.Context, from *pod) (p *part, err error) {
	p = new(part)
	if p.dir, err = os.MkdirTemp(r.dir, ""); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	archive, sink := io.Pipe()
	r.steps.Go(func() {
		_ = sink.CloseWithError(r.Client.Run(ctx, nil, sink, "exec", "--container="+container, from.name, "--",
			kubectl.Checker, Command, "get", kubectl.Dir)) // always nil
	})
	err = cmp.Or(unpack(archive, p.dir, resultLimits), archive.Close(),
		readJSON(filepath.Join(p.dir, resultFile), &p.result))
	if err == nil && !path.IsAbs(p.Mirror) {
		err = errors.New("they are not those of a worker")
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("fetch the results of pod %s: %w", from.name, err), os.RemoveAll(p.dir))
	}
	return p, nil
}

func (r *run) results() *Results {
	results := &Results{runs: r.Runs, client: r.Client, collect: r.Task.Collect}
	for i, w := range r.workers {
		switch {
		case w.part == nil:
		case w.part.Error != "":
			w.problem = w.part.local(w.part.Error)
		case w.found && w.part.Progress.Findings == 0:
			w.problem = "a pod was lost with a finding, which the next pod did not find again"
		default:
			results.parts = append(results.parts, w.part)
			continue
		}
		results.lost = append(results.lost, reports.Lines(fmt.Sprintf("worker %d has no result: %s", i+1, w.problem)))
	}
	return results
}

// Sweep joins the results of checker simulate --json.
func (r *Results) Sweep() (*harness.SweepResult, error) {
	all := &harness.SweepResult{Judged: make(map[harness.Status]uint64), Lost: r.lost}
	for _, p := range r.parts {
		var one harness.SweepResult
		if err := json.Unmarshal(p.Output, &one); err != nil {
			return nil, fmt.Errorf("read the result of a worker: %w", err)
		}
		addCounts(all.Judged, one.Judged)
		all.Findings = append(all.Findings, secrets.Rewrite(one.Findings, reports.Lines)...)
		all.Virtual, all.Replaced = all.Virtual+one.Virtual, all.Replaced+one.Replaced
	}
	slices.SortFunc(all.Findings, func(a, b harness.Finding) int { return cmp.Compare(a.Seed, b.Seed) })
	if last := slices.IndexFunc(all.Findings, IsFinding); last >= 0 && !r.collect {
		all.Findings = all.Findings[:last+1]
	}
	return all, nil
}

// IsFinding reports whether a seed stops the other workers. An undecided one does not.
func IsFinding(f harness.Finding) bool { return f.Status != harness.StatusUnknown }

func addCounts[K comparable, N int | uint64](sum, counts map[K]N) {
	for key, count := range counts {
		sum[key] += count
	}
}

// Night joins the results of checker nightly, as checker nightly merge does. The command repeats the whole of it.
func (r *Results) Night(command string) (*reports.Night, string, error) {
	for i, p := range r.parts {
		records, _ := fs.Glob(os.DirFS(p.dir), "nightly/*/nightly.json") // the pattern is valid
		for _, record := range records {
			record = filepath.Join(p.dir, record)
			var night reports.Night
			err := readJSON(record, &night)
			if night.Command, night.Matrix = command, p.local(night.Matrix); i == 0 {
				night.Notes = append(night.Notes, r.lost...)
			}
			data, _ := json.Marshal(night) // it was JSON
			if err = cmp.Or(err, os.WriteFile(record, data, 0o644)); err != nil {
				return nil, "", fmt.Errorf("read the result of a worker: %w", err)
			}
		}
	}
	night, dir, err := nightly.Merge(r.runs, lists.Map(r.parts, func(p *part) string { return p.dir }))
	if err != nil {
		return nil, "", err
	}
	var drawing errgroup.Group
	drawing.SetLimit(runtime.GOMAXPROCS(0))
	for path := range lists.Set(lists.Map(night.Made, func(m reports.Made) string { return m.Path })) {
		if run := harness.Directory(filepath.Join(r.runs, path)); filepath.IsLocal(path) && files.Exists(run.Verdict()) &&
			files.Exists(run.History()) {
			drawing.Go(func() error { _, err := r.relocate(run); return err })
		}
	}
	return night, dir, drawing.Wait()
}

// relocate makes the plan and the reports of a worker's run those of a run of this machine.
func (r *Results) relocate(dir harness.Directory) (*reports.Run, error) {
	local := func(text string) string {
		for _, p := range r.parts {
			if strings.Contains(text, p.Mirror) {
				return p.local(text)
			}
		}
		return text
	}
	plan, err := harness.LoadPlan(dir.Plan())
	facts, factsErr := harness.LoadFacts(dir)
	if err = cmp.Or(err, factsErr); err != nil {
		return nil, err
	}
	plan, facts = secrets.Rewrite(plan, local), secrets.Rewrite(facts, local)
	plan.Runs, facts.Job = r.runs, reports.JobOf(os.Getenv, string(dir))
	plan.KubeContext = cmp.Or(plan.KubeContext, r.client.Context)
	plan.KubeNamespace = cmp.Or(plan.KubeNamespace, r.client.Namespace)
	if p := facts.Program; p != nil {
		p.Real = rundir.PlanCommand(dir.Plan(), false) + p.Real[max(0, strings.LastIndex(p.Real, " --cluster ")):]
	}
	if plan.SystemFile != "" {
		err = rewriteYAML(dir.System(), local)
	}
	if err = cmp.Or(err, plan.Save(dir.Plan()), facts.Save(dir)); err != nil {
		return nil, err
	}
	_, run, err := harness.Redraw(dir)
	return run, err
}
