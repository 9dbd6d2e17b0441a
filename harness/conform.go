package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/conform"
	"github.com/capsize-raft/capsize/internal/run/conventions"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/nemesis"
)

// Conform starts the system of a plan without faults and tests its adapter. It calls report with each finding. An error
// means that the system could not be tested.
func Conform(
	ctx context.Context, plan Plan, out io.Writer, report func(conform.Finding),
) (findings []conform.Finding, err error) {
	plan.Nemesis, plan.Schedule = []string{"none"}, ""
	resolved, err := resolveToRun(&plan)
	if err != nil {
		return nil, err
	}
	err = RunOptions{Out: out}.withDeployment(ctx, *resolved, func(r *run, d *deploy.Deployment) (err error) {
		var learner conventions.Learner
		ctx := learner.Watch(ctx)
		err = r.deploy(ctx, d, nemesis.Schedule{Seed: r.plan.Seed})
		if err == nil {
			r.survey(ctx, d, &learner)
			findings, err = r.conform(ctx, d, report)
		}
		if err != nil || slices.ContainsFunc(findings, func(f conform.Finding) bool { return f.Outcome == conform.Broken }) {
			dir := r.saveLogs(ctx, d, cmp.Or(plan.Runs, DefaultPlan().Runs))
			if dir != "" && err != nil {
				err = fmt.Errorf("%w\nthe complete logs are in %s", err, dir)
			} else if dir != "" {
				r.progress.Say("the logs of the nodes are in %s", dir)
			}
		}
		if !r.plan.HasSystemFile() {
			return err
		}
		// The failovers have changed the fields that describe a node. And a cluster that does not seem to serve may only
		// lack a rule for its answers.
		failed, hasFailed := errors.AsType[*launch.NodeError](err)
		isUnserved := errors.Is(err, context.DeadlineExceeded) || hasFailed && failed.Node == ""
		if err == nil && len(r.plan.system.file.Client.Reads) > 0 || isUnserved {
			r.survey(ctx, d, &learner)
		}
		if finding := r.findingOfConventions(&learner); err == nil && learner.HasAnswers() || finding.Lines != "" {
			report(finding)
			findings = append(findings, finding)
		}
		return err
	})
	if err != nil {
		return findings, err
	}
	ofChecks, err := resolved.conformChecks(ctx, report)
	return append(findings, ofChecks...), err
}

// survey shows a learner how the nodes answer the requests of a system file.
func (r *run) survey(ctx context.Context, d *deploy.Deployment, learner *conventions.Learner) {
	if spec := r.plan.system.file; r.plan.HasSystemFile() && d.Phases != nil && len(spec.Client.Program) == 0 {
		learner.Survey(ctx, d.System, d.Cluster, spec.OwnRequests())
	}
}

// findingOfConventions returns the lines that the system file lacks. They are guesses, so they are only a warning.
func (r *run) findingOfConventions(learner *conventions.Learner) conform.Finding {
	finding := conform.Finding{
		Guarantee: "conventions",
		Meaning:   "the file describes a follower's refusal, errors that look like a success, and the fields of a node",
		Outcome:   conform.Kept, Seen: "no answer has suggested a further line for the file",
	}
	switch lines, err := learner.Lines(r.plan.system.file); {
	case err != nil:
		finding.Outcome = conform.Untested
		finding.Seen = err.Error()
	case lines != "":
		finding.Outcome = conform.Warning
		finding.Seen = "the answers suggest lines that the file lacks"
		finding.Lines = lines
	}
	return mask.Record(finding)
}

// saveLogs saves the logs of a cluster that did not start or that has broken a guarantee, because a message has only
// their last lines. It returns their directory, or "" if there are none.
func (r *run) saveLogs(ctx context.Context, d *deploy.Deployment, runs string) string {
	if d.Controller == nil {
		return ""
	}
	dir := filepath.Join(runs, "conform")
	isSaved := false
	for _, node := range d.Cluster.Nodes() {
		var log strings.Builder
		d.LogReader(node)(ctx, func(line string) { log.WriteString(mask.Text(line) + "\n") })
		if log.Len() == 0 {
			continue
		}
		path := filepath.Join(dir, node+".log")
		saveErr := errors.Join(rundir.MakeRuns(runs), os.MkdirAll(dir, 0o755), files.WriteFile(path, []byte(log.String())))
		if saveErr != nil {
			r.progress.Say("the log of %s cannot be saved: %v", node, saveErr)
			continue
		}
		isSaved = true
	}
	if !isSaved {
		return ""
	}
	return dir
}

// conform tests the adapter of a system that serves.
func (r *run) conform(
	ctx context.Context, d *deploy.Deployment, report func(conform.Finding),
) ([]conform.Finding, error) {
	status := d.Phases.Env.Statuses.Ask
	defer d.Phases.Env.Statuses.Close()
	described, err := r.plan.describedWorkloads()
	if err != nil {
		return nil, err
	}
	var storage func(context.Context, string) (histories.Storage, error)
	if process := d.Process(d.Cluster.Nodes()[0]); process.Data != "" && r.plan.claimsDurability() {
		storage = func(ctx context.Context, node string) (histories.Storage, error) {
			return nemesis.Storage(ctx, d.Controller, node, process.Name)
		}
	}
	model := r.plan.model()
	if !consistency.Linearizable.Implies(model) || model == consistency.Linearizable { // none, or one of transactions
		model = ""
	}
	findings, err := conform.Check(ctx, conform.Target{
		Model:  model,
		System: d.System, Cluster: d.Cluster, Serves: d.Phases.Starter.Serves, Status: status, Linked: d.Controller.Linked,
		Limit:     r.plan.ReadyLimit,
		Workloads: described, Deletes: r.plan.canDelete(), Groups: r.plan.system.groups, Storage: storage, Try: d.Try,
		Described: r.plan.HasSystemFile(), AmbiguousFollowers: d.Phases.Env.Followers.Get().Ambiguous,
		Swapless: r.plan.isSwapless(),
		Log:      func(ctx context.Context, node string, each func(string)) { d.LogReader(node)(ctx, each) },
		Block: func(ctx context.Context, pairs []faultspec.Pair) error {
			_, err := d.Controller.Block(ctx, pairs)
			return err
		},
		Signal: func(ctx context.Context, node, signal string) error {
			_, err := d.Controller.Signal(ctx, node, d.Process(node).Name, signal)
			return err
		},
		Start: func(ctx context.Context, node string) error { return d.Controller.Start(ctx, node, d.Process(node)) },
	}, func(f conform.Finding) { report(mask.Record(f)) })
	return mask.Record(findings), err
}
