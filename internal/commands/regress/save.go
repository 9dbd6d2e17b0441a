package regress

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

// Save writes the test of a failed run to dir, which must not exist. The test refers to the system file and the
// programs of the working tree that dir is in, or else of the working directory. Save returns the variables from which
// the test reads the secrets of its plan.
func Save(run harness.Directory, dir string) (variables []string, err error) {
	title, err := titleOfFailure(run)
	if err != nil {
		return nil, err
	}
	plan, err := rundir.LoadPlan(run.Plan())
	if err != nil {
		return nil, err
	}
	if files.Exists(dir) {
		return nil, &harness.UsageError{Reason: dir + " exists: choose another NAME, or remove it"}
	}
	place, err := placeOf(dir)
	if err != nil {
		return nil, err
	}
	if err := place.adopt(&plan, run); err != nil {
		return nil, err
	}
	if err := harness.ReferToSecrets(&plan); err != nil { // An earlier release has saved them in clear text.
		return nil, err
	}
	return secrets.VariablesIn(plan), write(dir, title, plan, run)
}

// titleOfFailure returns what went wrong in a run, or why the run cannot become a regression test.
func titleOfFailure(run harness.Directory) (string, error) {
	facts, err := rundir.LoadFacts(run)
	if err != nil {
		return "", err
	}
	judgement, err := rundir.LoadJudgement(run)
	switch {
	case err != nil || judgement.Status != harness.StatusInvalid:
		return "", harness.InvalidValue("--save", run, "a run with the verdict invalid")
	case facts.Command != "":
		return "", harness.InvalidValue("--save", run, "a run of the checker; this one is repeated by "+facts.Command)
	case facts.Virtual && facts.Program == nil:
		return "", harness.InvalidValue("--save", run, "a run that this release can repeat, so simulate again")
	}
	return judgement.Title, nil
}

// place is where a test is saved. Its paths are absolute.
type place struct{ dir, checkout string }

func placeOf(dir string) (place, error) {
	working, err := os.Getwd()
	if err != nil {
		return place{}, fmt.Errorf("find %s: %w", dir, err)
	}
	dir = files.Resolve(working, dir)
	checkout, found := files.Checkout(dir)
	if !found {
		checkout = working
	}
	return place{dir, checkout}, nil
}

// adopt removes from the plan of a run what belongs to its machine, and makes the paths in the checkout relative.
func (p place) adopt(plan *harness.Plan, run harness.Directory) error {
	usual := harness.DefaultPlan()
	plan.Name = ""
	plan.Runs = usual.Runs
	plan.BasePort = 0
	plan.Hold = 0
	plan.KeepData = false
	plan.AgentBinary = ""
	plan.SSHKey = ""
	plan.SSHKnownHosts = ""
	plan.SSHConfig = ""
	plan.KubeContext = ""

	checkouts := []string{p.checkout}
	if plan.SystemFile != "" {
		spec, err := command.Load(run.System())
		if err != nil {
			return fmt.Errorf("read the system file of the run: %w", err)
		}
		if plan.SystemFile, err = p.systemFile(spec.CopyOf); err != nil {
			return err
		}
		if spec.CopyOf.Checkout != "" {
			checkouts = append(checkouts, spec.CopyOf.Checkout)
		}
	}
	if err := p.adoptWorkingCopy(plan, run); err != nil {
		return err
	}
	for _, program := range []*string{&plan.NodeBinary, &plan.UpgradeTo} {
		if strings.Contains(*program, "/") || program == &plan.NodeBinary && *program != "" {
			*program, _ = filepath.Abs(*program) // placeOf has found the working directory
		}
	}
	root := here + "/" + p.relative(p.checkout)
	for _, checkout := range checkouts {
		*plan = secrets.Rewrite(*plan, func(text string) string { return files.MovePaths(text, checkout, root) })
	}
	return nil
}

// relative returns an absolute path as seen from the directory of the test.
func (p place) relative(path string) string {
	relative, _ := filepath.Rel(p.dir, path) // both are absolute
	return filepath.ToSlash(relative)
}

// systemFile returns the relative path of the user's own system file. The run may come from another working tree, such
// as that of a CI job.
func (p place) systemFile(origin *command.Origin) (string, error) {
	if origin == nil {
		return "", &harness.UsageError{Reason: "the run does not name your system file, because an earlier release made " +
			"it: repeat it with --system FILE, and save that run"}
	}
	path := origin.File
	if inner, err := filepath.Rel(origin.Checkout, path); err == nil && !files.IsBelow(path, p.checkout) {
		path = filepath.Join(p.checkout, inner)
	}
	text, err := yamlfile.Read(path)
	if err != nil || !files.IsBelow(path, p.checkout) {
		return "", &harness.UsageError{Reason: fmt.Sprintf("the system file of the run, %s, is not in %s: save the test "+
			"in the repository of that file", origin.File, p.checkout)}
	}
	if strings.Contains(string(text), p.checkout+"/") || strings.Contains(string(text), p.checkout+"\n") {
		return "", &harness.UsageError{Reason: fmt.Sprintf("%s has the path %s, so other checkouts would test this one: "+
			"make its paths relative", path, p.checkout)}
	}
	return p.relative(path), nil
}

// adoptWorkingCopy lets the plan name the source of the system in this checkout, if the run has tested a working copy.
// That may have been in another working tree, such as that of a CI job.
func (p place) adoptWorkingCopy(plan *harness.Plan, run harness.Directory) error {
	facts, err := rundir.LoadFacts(run)
	if err != nil || facts.WorkingCopy == nil {
		return err
	}
	tested := facts.WorkingCopy
	checkout := workcopy.Locate("", p.checkout)
	root := cmp.Or(tested.Checkout, tested.Directory)
	if files.IsBelow(tested.Directory, checkout) {
		root = checkout
	}
	inner, _ := filepath.Rel(root, tested.Directory) // both are absolute
	local := harness.DefaultPlan()
	local.System = plan.System
	local.SystemVersion = filepath.Join(p.checkout, inner)
	if harness.Validate(&local) != nil {
		return &harness.UsageError{Reason: fmt.Sprintf("the source of the run, %s, is not in %s: save the test in the "+
			"repository of that source", tested.Directory, p.checkout)}
	}
	plan.SystemVersion = p.relative(local.SystemVersion)
	return nil
}

// write creates the directory of a test. It leaves none after an error.
func write(dir, title string, plan harness.Plan, run harness.Directory) (err error) {
	test := harness.Directory(dir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("save the test: %w", err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("save the test: %w", err), os.RemoveAll(dir))
		}
	}()
	if !plan.Faultless() { // the random faults of a seed depend on the machine, so the test has its steps
		steps, err := yamlfile.Read(run.Schedule())
		if err != nil {
			return err
		}
		if err := os.WriteFile(test.Schedule(), steps, 0o644); err != nil {
			return err
		}
		plan.Schedule = filepath.Base(test.Schedule())
	}
	// A run whose history has been removed still gives a test.
	if failed, err := trial.LoadOutcome(run); err == nil && failed.Failure().NeedsHooks() {
		if err := rundir.WriteJSON(filepath.Join(dir, rundir.FailureFile), failed.Failure()); err != nil {
			return err
		}
	}
	ofRun, _ := rundir.ProvenanceOf(run.Plan()) // Another version may have made the run.
	saved := rundir.SavedPlan{Plan: plan, Saved: &rundir.Provenance{Version: ofRun.Version}}
	return saved.Write(test.Plan(), "A regression test for checker regress. It found: "+words.OneLine(title))
}
