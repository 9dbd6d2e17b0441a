package serve

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestAReportLinksToItsRunTheRunBeforeAndTheList(t *testing.T) {
	root, before, get := serving(t)
	run := writeRun(t, root, rundir.Digest{ID: "2", Name: "demo", Started: time.Date(2026, 12, 2, 1, 0, 0, 0, time.UTC), Verdict: "invalid"})
	file := "<body>" + strings.Repeat("long ", 100_000)
	write(t, filepath.Join(root, run, "report.html"), file)
	answer := get("/runs/"+run+"/report.html", "Accept", byBrowser)
	links, rest, _ := strings.Cut(answer.Body.String(), "</nav>")
	for _, to := range []string{"/", "/runs/" + run + "/", "/runs/" + before + "/report.html"} {
		if !strings.Contains(links, `href="`+to+`"`) {
			t.Errorf("no link to %s: %.500s", to, links)
		}
	}
	if "<body>"+rest != file || answer.Header().Get("Content-Security-Policy") != sandbox {
		t.Error("the report is incomplete, or not in its sandbox")
	}
	if get("/runs/"+run+"/report.html").Body.String() != file {
		t.Error("a program does not get the file itself")
	}
}

func TestARunAfterAFullDiskIsListedWithTheCommandThatJudgesIt(t *testing.T) {
	root, whole, get := serving(t)
	run := writeRun(t, root, rundir.Digest{Name: "full", Started: time.Now()})
	write(t, filepath.Join(root, run, "digest.json"), "")
	for _, path := range []string{"/", "/runs/" + run + "/"} {
		page := get(path).Body.String()
		if !strings.Contains(page, " check "+filepath.Join(root, run)) || strings.Contains(page, " check "+filepath.Join(root, whole)) {
			t.Errorf("%s:\n%s", path, page)
		}
	}
}
