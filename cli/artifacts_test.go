package cli

import (
	"os"
	"path"
	"slices"
	"testing"

	"go.yaml.in/yaml/v4"
)

func TestGitLabShowsTheReportsOfSearchesAndRegressionTestsOnly(t *testing.T) {
	if err := initIn(t, nil, "init", "--ci=gitlab", capsizeAddress); err != nil {
		t.Fatal(err)
	}
	text, _ := os.ReadFile("../.gitlab-ci.yml")
	var jobs map[string]struct {
		Artifacts struct {
			Exclude []string
			Reports struct{ Junit []string }
		}
	}
	if err := yaml.Unmarshal(text, &jobs); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"explore": true, "regress-lost-write": true, "explore-mine-107": false} {
		isShown := slices.ContainsFunc(jobs["capsize-merge-request"].Artifacts.Reports.Junit, func(pattern string) bool {
			matches, _ := path.Match(pattern, "capsize-runs/"+name+"/20260101T000000Z/junit.xml")
			return matches
		})
		if isShown != want {
			t.Errorf("the report of %s is shown: %t", name, isShown)
		}
	}
	for _, job := range []string{"capsize-merge-request", "capsize-nightly"} {
		if !slices.Contains(jobs[job].Artifacts.Exclude, "capsize-runs/*/*/cluster/**/*") {
			t.Errorf("%s uploads the directories of the nodes", job)
		}
	}
}

func TestTheActionDoesNotUploadTheDirectoriesOfTheNodes(t *testing.T) {
	if err := initIn(t, nil, "init", "--ci=github", capsizeAddress); err != nil {
		t.Fatal(err)
	}
	wantInFile(t, "../.github/actions/capsize/action.yml", "!capsize-runs/*/*/cluster\n")
}
