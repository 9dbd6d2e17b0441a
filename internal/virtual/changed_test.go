//go:build linux

package virtual_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/search"
)

// addedFile is added to a program. The comments have the states of the lines that do not run completely.
const addedFile = `//go:build go1.27

package main

type answer bool // declaration

var zero int // declaration

var literal = func() { // declaration
	if zero > 0 { // never-true
		zero++ // never-ran
	}
}

func init() {
	literal()
	branches(1)
	branches(2)
	jumps(0)
	outer{zero: zero}.pick[int](1)
	go waits()
	panics()
}

type inner struct{ zero int } // declaration

type outer struct{ inner } // declaration

func (o outer) pick[T comparable](value T) outer {
	if value == *new(T) { // never-true
		return outer{zero: 1} // never-ran
	}
	return o
}

func unused() {} // never-ran

func branches(n int) answer {
	const both = true && false
	if n == 1 {
		n += zero
	} else if m := n; m == 2 { // never-false
	} else if n == 3 { // never-ran
		return both // never-ran
	}
	switch any(n).(type) {
	case int,
		string: // uncertain
	default: // never-ran
	}
outer:
	for range zero { // never-true
		continue outer // never-ran
	}
	_ = func() { n++ } // ran-in-part
	_ = n < 0 && n > zero // ran-in-part
	return answer(n > 0) ||
		answer(n < zero) // never-ran
}

func jumps(n int) {
	goto loop
	n-- // never-ran
loop: // uncertain
	for range 2 { // uncertain
		n++
	}
}

func waits() {
	<-make(chan int)
	zero++ // never-ran
}

//line other.go:500
func panics() {
	defer func() { _ = recover() }()
	_ = 1 / zero
	zero++ // never-ran
}
`

func TestASearchNamesExactlyTheChangedLinesThatDidNotRun(t *testing.T) {
	testenv.Nightly(t)
	root := t.TempDir()
	module := filepath.Join(root, "store")
	if err := os.CopyFS(module, os.DirFS(filepath.Dir(example))); err != nil {
		t.Fatal(err)
	}
	commit := exec.Command("sh", "-c", "git init -b main && git add . && git -c user.name=a -c user.email=a@b commit -m a")
	commit.Dir = root
	if out, err := commit.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	withCRLF := "\uFEFF" + strings.ReplaceAll(addedFile, "\n", "\r\n")
	if err := os.WriteFile(filepath.Join(module, "added.go"), []byte(withCRLF), 0o644); err != nil {
		t.Fatal(err)
	}
	plan := virtualPlan(t, filepath.Join(module, "store.yaml"))
	plan.Seed, plan.Nemesis = 1, []string{"kill"}
	result, err := search.Run(t.Context(), harness.Runner{}, search.Options{Plan: plan, Budget: time.Hour, Tests: 2})
	if err != nil || result.Status != 0 {
		t.Fatalf("%+v, %v", result, err)
	}
	states := make(map[int]string)
	for _, place := range result.Coverage.Changed.Places {
		if place.File != "store/added.go" {
			t.Errorf("%s has not changed", place)
		}
		for line := place.Line; line <= place.LastLine; line++ {
			states[line] = string(place.State)
		}
	}
	for i, line := range strings.Split(addedFile, "\n") {
		if _, want, _ := strings.Cut(line, " // "); states[i+1] != want && line != "" {
			t.Errorf("the state is %q for line %d: %s", states[i+1], i+1, line)
		}
	}
}
