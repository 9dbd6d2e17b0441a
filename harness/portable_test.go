package harness

import (
	"errors"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/reports"
)

func TestTheFilesInAReportHaveNoPathOfThisMachine(t *testing.T) {
	r := &recorded{Run: &rundir.Run{Dir: Directory(t.TempDir())}, plan: mustResolve(t, DefaultPlan())}
	r.plan.Runs, r.plan.NodeBinary, r.plan.UpgradeTo, r.plan.Seed = "/ci/runs", "/ci/bin/node", "v2", 7
	if err := errors.Join(SavePlan(&r.plan.Plan, r.Dir.Plan()), files.WriteFile(r.Dir.System(), []byte("name: mine\ndirectory: /ci\n"))); err != nil {
		t.Fatal(err)
	}
	var report reports.Run
	r.addInputs(&report, new(Judgement))
	if len(report.Inputs) != 2 || len(report.Needs) != 2 || strings.Contains(report.Elsewhere, "schedule") {
		t.Fatalf("%+v", report)
	}
	for _, file := range report.Inputs {
		if strings.Contains(file.Value, "/ci") || strings.Contains(file.Value, string(r.Dir)) {
			t.Errorf("%s:\n%s", file.Key, file.Value)
		}
	}
	if err := errors.Join(files.WriteFile(r.Dir.Plan(), []byte(report.Inputs[0].Value)), files.WriteFile(r.Dir.Schedule(), nil)); err != nil {
		t.Fatal(err)
	}
	if plan, err := rundir.LoadPlan(r.Dir.Plan()); err != nil || plan.Seed != 7 || plan.UpgradeTo != "v2" || plan.NodeBinary != "./node-binary/node" {
		t.Errorf("%+v: %v", plan, err)
	}
	if r.addInputs(&report, new(Judgement)); !strings.HasSuffix(report.Elsewhere, " --schedule schedule.yaml") {
		t.Errorf("with a schedule: %s", report.Elsewhere)
	}
}

func TestOnlyAVersionWithoutChangesCanBeInstalled(t *testing.T) {
	for version, want := range map[string]string{
		"v1.2.0": "v1.2.0", "v1.2.0 (78f329ab89c2)": "v1.2.0", "78f329ab89c2": "78f329ab89c2",
		"78f329ab89c2 with changes": "", "v1.2.0 (78f329ab89c2 with changes)": "", "(devel)": "", "v1; ls": "",
	} {
		got, _, _ := strings.Cut(strings.TrimPrefix(installCommand(version), "git checkout "), " ")
		if got != want {
			t.Errorf("%s: %q, want %q", version, got, want)
		}
	}
}

func TestOnlyThePlanInTheReportOfAFailureSaysThatItHasFailed(t *testing.T) {
	r := &recorded{Run: &rundir.Run{Dir: Directory(t.TempDir())}, plan: mustResolve(t, DefaultPlan())}
	if err := SavePlan(&r.plan.Plan, r.Dir.Plan()); err != nil {
		t.Fatal(err)
	}
	for status, want := range map[Status]bool{StatusInvalid: true, StatusValid: false} {
		report := reports.Run{Verdict: status.String()}
		r.addInputs(&report, new(Judgement))
		if got := strings.Contains(report.Inputs[0].Value, "failed: true"); got != want {
			t.Errorf("the plan of a run that is %s has the mark: %t, want %t", status, got, want)
		}
	}
}
