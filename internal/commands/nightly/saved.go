package nightly

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// This file turns a failed run into a failure with a test that a later night can repeat in another checkout.

// nightKeys are the keys that a saved test takes from the night that repeats it. So it tests the system file and the
// programs of that night, and the record has no path of a checkout and none of the secrets in the nodes' arguments.
var nightKeys = plankey.Names(
	plankey.Name, plankey.Runs, plankey.KeepData, plankey.Hold, plankey.Schedule, plankey.Known, plankey.UpgradeTo,
	plankey.System, plankey.SystemVersion, plankey.SystemFile, plankey.NodeBinary, plankey.NodeArgs, plankey.NodeEnv,
	plankey.Cluster, plankey.BasePort, plankey.Image, plankey.Hosts, plankey.AgentBinary, plankey.CheckMemory,
	plankey.LogPattern, plankey.LogIgnore, plankey.SSHKey, plankey.SSHKnownHosts, plankey.SSHConfig,
	plankey.KubeContext, plankey.KubeNamespace, plankey.KubePrivileges, plankey.KubeStorageClass,
)

// These bound a saved test, and so the size of the record.
const (
	maxScheduleBytes = 256 << 10
	maxFindings      = 5
	maxFindingText   = 4000
)

// failureOfSearch returns a failure of a search, with its run and its test but without a state.
func failureOfSearch(f results.Failure) *results.NightFailure {
	dir := harness.Directory(filepath.Dir(f.Report))
	failure := &results.NightFailure{
		Title: f.Title, LikelyCause: f.LikelyCause, LookAt: f.LookAt, Symptoms: []results.Symptom{f.Symptom()},
		Run: loadRun(dir), Release: f.Release,
	}
	// Without its test the failure still counts, and the next night says that it cannot repeat it.
	failure.Test, _ = saveTest(dir)
	return failure
}

// failureOfRun is like [failureOfSearch] for a single run that is invalid.
func failureOfRun(dir harness.Directory) (*results.NightFailure, error) {
	judgement, run, err := harness.Redraw(dir)
	if err != nil {
		return nil, err
	}
	violation := tally.ViolationOf(judgement, nil)
	if violation == nil {
		return nil, fmt.Errorf("the run %s has no violation", dir)
	}
	cause := run.Cause()
	f := tally.FailureOf(judgement, violation)
	f.Title = judgement.Title
	f.Report = dir.Report()
	f.LikelyCause = mask.Lines(cause.Text)
	f.LookAt = cause.Advice()
	f.Mechanism = string(cause.Mechanism)
	return failureOfSearch(f), nil
}

// loadRun returns the run in a directory of the store, or nil if it cannot be read.
func loadRun(dir harness.Directory) *results.NightRun {
	digest, err := harness.LoadDigest(dir)
	if err != nil {
		return nil
	}
	digest.Measures = rundir.Measures{} // tests of different nights cannot be compared
	path := filepath.Base(filepath.Dir(string(dir))) + "/" + filepath.Base(string(dir))
	return &results.NightRun{Path: path, Digest: digest}
}

// saveTest returns the test of a run.
func saveTest(dir harness.Directory) (results.SavedTest, error) {
	plan, planErr := rundir.LoadPlan(dir.Plan())
	outcome, outcomeErr := trial.LoadOutcome(dir)
	if err := errors.Join(planErr, outcomeErr); err != nil {
		return results.SavedTest{}, err
	}
	plan.Settings = mask.Words(plan.Settings)
	text, err := encodeOwnKeys(plan)
	if err != nil {
		return results.SavedTest{}, err
	}
	failure := outcome.Failure()
	test := results.SavedTest{
		Plan: string(text) + encodeRelease(plan), HasFaults: failure.HadFaults, LostChecks: failure.LostChecks,
		Known: lists.Map(outcome.Judgement.Known, entryOf), Findings: saveFindings(outcome.Judgement.Results),
	}
	if plan.Faultless() {
		return test, nil
	}
	// The random faults of a seed depend on the machine, so the test has its steps.
	steps, err := os.ReadFile(dir.Schedule())
	if err != nil {
		return results.SavedTest{}, err
	}
	if len(steps) > maxScheduleBytes {
		return results.SavedTest{}, fmt.Errorf("%s is too large for the record", dir.Schedule())
	}
	test.Schedule = string(steps)
	return test, nil
}

// encodeOwnKeys returns the keys of a plan that belong to its test, and not to its night.
func encodeOwnKeys(plan harness.Plan) ([]byte, error) {
	isOwn := func(key string) bool { return !slices.Contains(nightKeys, key) }
	return encodeKeys(plan, lists.Filter(plankey.Names(plankey.All...), isOwn))
}

// saveFindings returns the first violations of a run.
func saveFindings(checked []checkers.Result) []results.SavedFinding {
	open := lists.Filter(checkers.Reported(nil, checked...), func(f checkers.Finding) bool { return f.Excuse == nil })
	return mask.Record(lists.Map(open[:min(len(open), maxFindings)], func(f checkers.Finding) results.SavedFinding {
		return results.SavedFinding{
			Kind: f.Kind, Title: f.Title, Text: fmt.Sprintf("%.*s", maxFindingText, mask.Text(f.KnownText())),
			IsLiveness: f.Class == checkers.ClassLiveness,
		}
	}))
}

func entryOf(c known.Count) string { return c.Entry.String() }

// restoreTest returns the plan of a saved test for the system of tonight's plan, and writes its schedule to dir.
func restoreTest(test results.SavedTest, tonight harness.Plan, dir harness.Directory) (harness.Plan, error) {
	plan := tonight
	plan.Name += results.Again
	plan.Schedule = ""
	if test.Plan == "" {
		return plan, errors.New("the record does not have it")
	}
	if err := decodeOwnKeys(test.Plan, &plan); err != nil {
		return plan, fmt.Errorf("read its plan: %w", err)
	}
	if err := restoreRelease(test.Plan, &plan); err != nil {
		return plan, fmt.Errorf("read its release: %w", err)
	}
	if err := restoreSecrets(plan.Settings, tonight.Settings); err != nil {
		return plan, err
	}
	if test.Schedule != "" {
		plan.Schedule = dir.Schedule()
		if err := files.WriteFile(plan.Schedule, []byte(test.Schedule)); err != nil {
			return plan, err
		}
	}
	return plan, harness.Validate(&plan)
}

// decodeOwnKeys applies a saved plan except for [nightKeys]. A record may come from a cache that other jobs can write,
// so it must not choose programs or paths.
func decodeOwnKeys(text string, plan *harness.Plan) error {
	saved := *plan
	saved.ElectionLimit = plans.NoLimit // A test that lacks the key was judged without such a limit.
	if err := yaml.Unmarshal([]byte(text), &saved); err != nil {
		return err
	}
	own, err := encodeOwnKeys(saved)
	if err != nil {
		return err
	}
	return yaml.Unmarshal(own, plan)
}

// taggedRelease matches the only versions that a record may choose. Any other one could name a directory, or a commit
// of a stranger's fork.
var taggedRelease = lazy.Compile(`^v\d+\.\d+\.\d+$`)

// encodeRelease returns the line by which a saved test names its release. The value is empty if it has none.
func encodeRelease(plan harness.Plan) string {
	return fmt.Sprintf("%s: %q\n", plankey.SystemVersion.Name, taggedRelease.FindString(plan.SystemVersion))
}

// restoreRelease keeps a saved test on the release in which it has failed, unless tonight's plan chooses the program.
// Otherwise a failure would be called gone only because the default release has changed.
func restoreRelease(text string, plan *harness.Plan) error {
	var saved struct {
		Release *string `yaml:"system-version"`
	}
	if err := yaml.Unmarshal([]byte(text), &saved); err != nil {
		return err
	}
	switch {
	case saved.Release == nil:
		plan.KeepFormerRelease()
	case plan.UsesDefaultRelease():
		plan.SystemVersion = taggedRelease.FindString(*saved.Release)
	}
	return nil
}

// restoreSecrets replaces each setting of a saved test that is masked or has a reference by tonight's setting with that
// name. So a record cannot choose the secrets that a node gets.
func restoreSecrets(saved, tonight []string) error {
	for i, setting := range saved {
		name, value, _ := strings.Cut(setting, "=")
		if !strings.Contains(value, secrets.Redacted) && !strings.Contains(value, "secret(") {
			continue
		}
		at := slices.IndexFunc(tonight, func(other string) bool { return strings.HasPrefix(other, name+"=") })
		if at < 0 {
			return fmt.Errorf("the record does not keep the secret setting %s, so add it to --settings", name)
		}
		saved[i] = tonight[at]
	}
	return nil
}
