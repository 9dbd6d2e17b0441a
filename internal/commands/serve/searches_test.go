//go:build unix

package serve

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestASearchAndANightInProgressAreLiveAndLinkToNoTemporaryRun(t *testing.T) {
	root, _, get := serving(t)
	const stamp = "20261204T010000Z"
	for dir, name := range map[string]string{stamp: "mine", stamp + "-2": "mine-again"} {
		write(t, filepath.Join(root, "explore", dir, "index.html"), "page")
		write(t, filepath.Join(root, "explore", dir, "explore.json"), `{"name":"`+name+`","verdict":"invalid","headline":"so far"}`)
	}
	failure := &results.NightFailure{State: results.FailureNew}
	writeNight(t, root, stamp, results.Night{Status: 1, Tests: []results.NightTest{{Failures: []*results.NightFailure{failure}}}})
	write(t, filepath.Join(root, "nightly", stamp, "index.html"), "page")
	for name, verdict := range map[string]string{"mine-17": "", "mine-18": "invalid"} {
		write(t, filepath.Join(root, name, stamp, "run.json"), `{}`)
		write(t, filepath.Join(root, name, stamp, "digest.json"), `{"name":"`+name+`","verdict":"`+verdict+`"}`)
	}
	check := func(isActive bool) {
		list := get("/").Body.String()
		for text, want := range map[string]bool{
			"1 failure: 1 new.": isActive, "/runs/mine-17/": !isActive, "/runs/mine-18/": true, "mine: so far": true,
			stamp + "-2": false,
		} {
			if strings.Contains(list, text) != want {
				t.Errorf("in progress is %t, and %q is on the page: %t", isActive, text, !want)
			}
		}
		for _, kind := range []string{"explore", "nightly"} {
			if reloads := get("/runs/"+kind+"/"+stamp+"/index.html").Header().Get("Refresh") != ""; reloads != isActive {
				t.Errorf("in progress is %t, and the page in %s reloads: %t", isActive, kind, reloads)
			}
		}
	}
	check(false)
	for _, kind := range []string{"explore", "nightly"} {
		t.Cleanup(harness.Directory(filepath.Join(root, kind, stamp)).Lock())
	}
	check(true)
}
