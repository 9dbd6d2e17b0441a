package reports

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/run/rundir"
)

func TestAPageWithoutItsDirectoryNamesItsCommitAndKeepsItsReplay(t *testing.T) {
	r := invalidRun(100)
	r.Job.Commit = "0123456789ab"
	r.Inputs = []Field{{"plan.yaml", rundir.FailureMark + "\nnode-env: [API_TOKEN=swordfish99]\n"}}
	page := written(t, WriteHTML, r)
	firstScreen, _, _ := strings.Cut(page, "<h1")
	wants(t, firstScreen, "commit 0123456789ab", `<noscript><link rel="stylesheet" href="style.css"></noscript>`)
	wants(t, page, rundir.FailureMark)
	lacks(t, page, "swordfish99")
}
