package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// pickyFile describes testdata/dodger, with a start script that serves only if a test of the shell holds.
const pickyFile = `name: picky
files: [{from: dodger}]
ports: {client: {number: 7000}}
start: [/bin/sh, -c, 'if CONDITION; then exec "$0" "$@"; fi; OTHERWISE', "{{.Dir}}/dodger", "{{.Node}}", '{{.Listen "client"}}', '{{(index .Peers 0).Dial "client"}}']
client:
  get: {method: GET, path: "/{{path .Key}}", answers: [{status: 200, means: ok, value: body}, {status: 404, means: not-found}]}
  put: {method: PUT, path: "/{{path .Key}}", body: "{{.Value}}", answers: [{status: 200, means: ok}]}
serve-within: none
`

// picky is a system that does not start with some value. A search could avoid that value and pass.
type picky struct {
	keys, condition, otherwise string
	status                     int
	says                       string
}

func (p picky) search(t *testing.T, dir string) {
	file := filepath.Join(dir, "picky.yaml")
	text := strings.NewReplacer("CONDITION", p.condition, "OTHERWISE", p.otherwise).Replace(pickyFile) + p.keys
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c := newChecker(t, "explore", "--system", file, "--json", "--quiet", "--seed=1", "--budget=60s", "--parallel=4", "--rate=50",
		"--workload=register", "--nemesis=pause", "--time-limit=5s", "--ready-limit=5s")
	status := c.run(t)
	var result struct {
		Headline string
		Failures []struct{ Title string }
	}
	if err := json.Unmarshal(c.out.Bytes(), &result); err != nil {
		t.Fatalf("%v:\n%s", err, c.out.String())
	}
	said := result.Headline
	for _, failure := range result.Failures {
		said += "\n" + failure.Title
	}
	if status != p.status || !strings.Contains(said, p.says) {
		t.Errorf("exit status %d, want %d with %q:\n%s", status, p.status, p.says, c.out.String())
	}
}

func TestASearchDoesNotWalkAroundASystemThatDoesNotStart(t *testing.T) {
	testenv.Nightly(t)
	dir := t.TempDir()
	command(t, "", []string{"CGO_ENABLED=0"}, "go", "build", "-o", filepath.Join(dir, "dodger"), "./testdata/dodger")
	const hangs, exits = "exec sleep 1000", "exit 1"
	for name, p := range map[string]picky{
		"a declared single node that never serves": {
			"cluster-sizes: [1, 3]", "[ {{len .Peers}} != 1 ]", hangs, 1, "does not start with 1 node",
		},
		"a value of vary with which it exits": {
			"vary: {batch: [8, 0]}", `[ {{.Setting "batch"}} != 0 ]`, exits, 1, "batch=0",
		},
		"sizes that it does not declare": {"", "[ {{len .Peers}} = 3 ]", exits, 0, "left out: clusters of"},
		"only the size that works":       {"cluster-sizes: [3]", "[ {{len .Peers}} = 3 ]", exits, 0, "No violation"},
	} {
		t.Run(name, func(t *testing.T) { p.search(t, dir) })
	}
}
