package reports

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestAJobIsFoundByItsVariables(t *testing.T) {
	github := map[string]string{
		"GITHUB_RUN_ID": "17", "GITHUB_SERVER_URL": "https://git.example", "GITHUB_REPOSITORY": "a/b", "GITHUB_SHA": "beef",
	}
	gitlab := map[string]string{"CI_JOB_URL": "https://git.example/a/-/jobs/3", "CI_PROJECT_DIR": "/builds/a", "CI_COMMIT_SHA": "cafe"}
	jenkins := map[string]string{"BUILD_URL": "https://ci.example/job/a/7/", "WORKSPACE": "/ws", "GIT_COMMIT": "f00d"}
	for _, c := range []struct {
		name      string
		variables map[string]string
		dir, want string // the address of the report
	}{
		{"GitHub", github, "/work/runs/x/1", "https://git.example/a/b/actions/runs/17"},
		{"GitLab", gitlab, "/builds/a/runs/x/1", "https://git.example/a/-/jobs/3/artifacts/file/runs/x/1/report.html"},
		{"GitLab, outside the workspace", gitlab, "/tmp/1", "https://git.example/a/-/jobs/3"},
		{"Jenkins", jenkins, "/ws/my runs/1", "https://ci.example/job/a/7/artifact/my%20runs/1/report.html"},
		{"Jenkins with a port", map[string]string{"BUILD_URL": "http://ci:8080/job/a/7/", "WORKSPACE": "/ws@2", "GIT_COMMIT": "f00d"}, "/ws@2/kill+clock", "http://ci:8080/job/a/7/artifact/kill+clock/report.html"},
		{"no CI", nil, "/work", ""},
		{"no address", map[string]string{"BUILD_URL": "javascript:alert(1)"}, "/work", ""},
	} {
		j := rundir.JobOf(func(name string) string { return c.variables[name] }, c.dir)
		if got := j.File("report.html"); got != c.want || c.want != "" && j.Commit == "" {
			t.Errorf("%s: %q, want %q; commit %q", c.name, got, c.want, j.Commit)
		}
	}
}

func TestReportsLeadToTheirJob(t *testing.T) {
	r := invalidRun(20)
	const address = "https://ci.example/job/a/7/artifact/runs/1/report.html"
	for what, text := range map[string]string{
		"summary": written(t, WriteSummary, r), "JUnit": written(t, WriteJUnit, r), "page": written(t, WriteHTML, r),
	} {
		if strings.Contains(text, "ci.example") || strings.Contains(text, "f00d") {
			t.Errorf("%s has a job without one", what)
		}
	}
	r.Job = rundir.Job{Link: "https://ci.example/job/a/7/", Files: "https://ci.example/job/a/7/artifact/runs/1", Commit: "f00d"}
	for what, want := range map[string]struct{ text, link string }{
		"summary": {written(t, WriteSummary, r), address}, "JUnit": {written(t, WriteJUnit, r), address},
		"page": {written(t, WriteHTML, r), `href="https://ci.example/job/a/7/"`},
	} {
		if !strings.Contains(want.text, want.link) || !strings.Contains(want.text, "f00d") {
			t.Errorf("%s does not have the address and the commit", what)
		}
	}
}

func TestThePageHasTheFilesThatRepeatTheRun(t *testing.T) {
	r := invalidRun(20)
	r.Inputs = []Field{{"plan.yaml", "name: <b>"}}
	r.Elsewhere = "checker run --config plan.yaml"
	page := written(t, WriteHTML, r)
	if !strings.Contains(page, "name: &lt;b&gt;") || !strings.Contains(page, r.Elsewhere+"</code> there") {
		t.Error("the page lacks the plan or its command")
	}
	wants(t, page, `download="plan.yaml" href="data:application/octet-stream;base64,bmFtZTogPGI`)
	if r.Inputs = nil; strings.Contains(written(t, WriteHTML, r), "On another machine") {
		t.Error("the page offers files that it does not have")
	}
}

func TestANightNamesTheReportOfEachFailure(t *testing.T) {
	const report = "runs/etcd-set-kill/20261217T010203Z/report.html"
	n := &results.Night{Runs: "runs", Tests: []results.NightTest{ran("etcd", "set", "kill", results.Invalid, "lost")}}
	for job, want := range map[rundir.Job][]string{
		{}: {report}, {Link: "https://ci/7"}: {report, "in the artifacts of", "https://ci/7"},
		{Link: "https://ci/7", Files: "https://ci/7/a%2Fb/runs/nightly/1"}: {"https://ci/7/a%2Fb/" + report},
	} {
		n.Job = job
		var summary, junit strings.Builder
		if WriteSummary(&summary, n) != nil || WriteJUnit(&junit, n) != nil {
			t.Fatal("not written")
		}
		wants(t, summary.String(), want...)
		wants(t, junit.String(), want...)
	}
}

func TestThePageSaysSinceWhenATestFails(t *testing.T) {
	r := invalidRun(20)
	lacks(t, written(t, WriteHTML, r), "invalid since", "last valid run")
	r.Past = results.Past{Invalid: 3, Since: fixtureStart, LastValid: &results.EarlierRun{Report: "../1/report.html", Job: rundir.Job{Commit: "f00d"}}}
	wants(t, written(t, WriteHTML, r), "invalid since 17 Dec 2026 18:34 UTC, 3 runs in a row", `href="../1/report.html"`, "commit f00d")
}
