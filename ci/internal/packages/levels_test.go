package main

import (
	"bytes"
	"os/exec"
	"path"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

func TestOnlyPackagesWhoseTestsAskForTheLevelAreListed(t *testing.T) {
	// The tests of disktest ask through package testenv, and those of summary do not ask.
	list, err := exec.Command("go", "list", "-deps", "-test", "-json", "../summary", "../../../internal/faults/disktest").Output()
	if err != nil {
		t.Fatal(err)
	}
	paths, err := levelDependent(bytes.NewReader(list))
	if err != nil || !slices.Equal(lists.Map(paths, path.Base), []string{"disktest"}) {
		t.Errorf("%q, %v", paths, err)
	}
}
