package jobs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/reports"
)

// Results are what the workers of a Job have returned. Its methods join them to the result of one command.
type Results struct {
	runs   string
	client kubectl.Client
	parts  []*part  // at least one
	lost   []string // why the other workers have none
	// origins has the system files as they were when the Job began.
	origins []*command.Origin
}

// part is the directory of runs of one worker, on this machine.
type part struct {
	result
	dir     string
	adopted map[string]*reports.Run // the runs that were copied from it, by their paths in the pod
}

// local returns a text without the worker's prefix of paths.
func (p *part) local(text string) string {
	return strings.NewReplacer(p.Mirror+"/", "/", p.Mirror, "/").Replace(text)
}

// readResult reads what the worker has said about its command.
func (p *part) readResult() error {
	if err := readJSON(filepath.Join(p.dir, resultFile), &p.result); err != nil {
		return fmt.Errorf("read %s: %w", resultFile, err)
	}
	if !path.IsAbs(p.Mirror) {
		return errors.New("they are not those of a worker")
	}
	return nil
}

func (r *run) results() *Results {
	results := &Results{runs: r.Runs, client: r.Client, origins: r.origins}
	for i, w := range r.workers {
		switch {
		case w.part == nil && w.found:
			w.problem = "it has reported a finding, but then: " + w.problem
		case w.part == nil:
		case w.part.Error != "":
			w.problem = w.part.local(w.part.Error)
		case w.found && w.part.Progress.Findings == 0:
			w.problem = "a pod was lost with a finding, which the next pod did not find again"
		default:
			results.parts = append(results.parts, w.part)
			continue
		}
		results.lost = append(results.lost, mask.Lines(fmt.Sprintf("worker %d has no result: %s", i+1, w.problem)))
	}
	return results
}

// Night joins the results of checker nightly, as checker nightly merge does. commandLine repeats the whole of it.
func (r *Results) Night(commandLine string) (*results.Night, string, error) {
	notes := r.lost
	for _, p := range r.parts {
		if err := p.amendNights(commandLine, notes); err != nil {
			return nil, "", fmt.Errorf("read the result of a worker: %w", err)
		}
		notes = nil // the first part has them
	}
	night, dir, err := nightly.Merge(r.runs, lists.Map(r.parts, func(p *part) string { return p.dir }))
	if err != nil {
		return night, "", fmt.Errorf("join the results of the workers: %w", err)
	}
	var drawing errgroup.Group
	drawing.SetLimit(runtime.GOMAXPROCS(0))
	for path := range lists.Set(lists.Map(night.Made, func(m results.Made) string { return m.Path })) {
		run := harness.Directory(filepath.Join(r.runs, path))
		if !filepath.IsLocal(path) || !files.Exists(run.Verdict()) || !files.Exists(run.History()) {
			continue
		}
		drawing.Go(func() error {
			_, err := r.relocate(run)
			return err
		})
	}
	return night, dir, drawing.Wait()
}

// amendNights gives the records of a worker the command and the matrix of this machine, and further notes.
func (p *part) amendNights(commandLine string, notes []string) error {
	records, _ := fs.Glob(os.DirFS(p.dir), "nightly/*/nightly.json") // the pattern is valid
	for _, record := range records {
		path := filepath.Join(p.dir, record)
		var night results.Night
		if err := readJSON(path, &night); err != nil {
			return err
		}
		night.Command = commandLine
		night.Matrix = p.local(night.Matrix)
		night.Notes = append(night.Notes, notes...)
		if err := writeJSON(path, night); err != nil {
			return err
		}
	}
	return nil
}

// relocate makes the plan and the reports of a worker's run those of a run of this machine.
func (r *Results) relocate(dir harness.Directory) (*reports.Run, error) {
	if err := r.relocatePlan(dir); err != nil {
		return nil, fmt.Errorf("adopt the plan of a worker: %w", err)
	}
	if err := r.relocateFacts(dir); err != nil {
		return nil, fmt.Errorf("adopt the run of a worker: %w", err)
	}
	_, run, err := harness.Redraw(dir)
	if err != nil {
		return nil, fmt.Errorf("write the reports of a worker's run: %w", err)
	}
	return run, nil
}

func (r *Results) relocatePlan(dir harness.Directory) error {
	plan, err := rundir.LoadPlan(dir.Plan())
	if err != nil {
		return err
	}
	plan = secrets.Rewrite(plan, r.local)
	plan.Runs = r.runs
	plan.KubeContext = cmp.Or(plan.KubeContext, r.client.Context)
	plan.KubeNamespace = cmp.Or(plan.KubeNamespace, r.client.Namespace)
	if plan.SystemFile != "" {
		if err := r.relocateSystem(dir.System()); err != nil {
			return err
		}
	}
	return harness.SavePlan(&plan, dir.Plan())
}

// relocateSystem makes a worker's copy of a system file a copy of the local file. The worker has translated the paths
// in its file, so with the digest of that text the user's file would seem to have changed.
func (r *Results) relocateSystem(path string) error {
	text, err := yamlfile.Read(path)
	if err != nil {
		return err
	}
	var copied struct {
		Of command.Origin `yaml:"copy-of"`
	}
	if err := yaml.Unmarshal(text, &copied); err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	local := slices.IndexFunc(r.origins, func(o *command.Origin) bool { return o.File == r.local(copied.Of.File) })
	return rewriteYAML(path, func(value string) string {
		if local >= 0 && value == copied.Of.SHA256 {
			return r.origins[local].SHA256
		}
		return r.local(value)
	})
}

func (r *Results) relocateFacts(dir harness.Directory) error {
	facts, err := rundir.LoadFacts(dir)
	if err != nil {
		return err
	}
	facts = secrets.Rewrite(facts, r.local)
	facts.Job = rundir.JobOf(os.Getenv, string(dir))
	if facts.Program != nil && facts.Program.Real != "" {
		facts.Program.SetReal(dir, facts.Program.RealCluster)
	}
	return facts.Save(dir)
}

// local returns a text without the prefix of paths of whichever worker wrote it.
func (r *Results) local(text string) string {
	for _, p := range r.parts {
		if strings.Contains(text, p.Mirror) {
			return p.local(text)
		}
	}
	return text
}
