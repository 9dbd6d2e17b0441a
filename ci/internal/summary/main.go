// Command summary shortens the output of ci/test. It reads the events of "go test -json", prints one line for each
// package and the output of what fails, and ends with the time of each step, a count of the tests and the reason for
// each skip. Lines that are not events are copied.
package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

const (
	module          = "github.com/capsize-raft/capsize/"
	slowestPackages = 10 // how many are listed
	namesPerReason  = 8  // a longer list of skipped tests is only counted
)

// event is described by "go doc cmd/test2json". ci/test adds the action "step", with the time of the step that Test
// names.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// testID names a test, or with an empty name its package.
type testID struct{ pkg, name string }

func (id testID) String() string { return strings.TrimSpace(id.pkg + " " + id.name) }

// summary counts a test once, even if several steps run it: a failure outranks a pass, which outranks a skip.
type summary struct {
	out            io.Writer
	output         map[testID][]string // of what is still running
	passed, failed map[testID]bool
	skipped        map[testID]string  // the reason
	seconds        map[string]float64 // by package
	// justPassed has the tests of each package that has not ended yet. cached has those whose result came from Go's
	// cache.
	justPassed map[string][]testID
	cached     map[testID]bool
	steps      []event
}

func main() {
	hasAllTools := os.Getenv("CAPSIZE_REQUIRE_DOCKER") != ""
	if err := summarize(os.Stdin, os.Stdout, hasAllTools); err != nil {
		os.Exit(1)
	}
}

// summarize returns an error if a test or a package failed. If the machine has all tools, most skips are failures.
func summarize(in io.Reader, out io.Writer, hasAllTools bool) error {
	s := summary{
		out: out, output: map[testID][]string{}, passed: map[testID]bool{}, failed: map[testID]bool{},
		skipped: map[testID]string{}, seconds: map[string]float64{},
		justPassed: map[string][]testID{}, cached: map[testID]bool{},
	}
	for lines := bufio.NewReader(in); ; {
		line, err := lines.ReadString('\n')
		if e := (event{}); json.Unmarshal([]byte(line), &e) == nil && e.Action != "" {
			s.add(e)
		} else {
			fmt.Fprint(out, line)
		}
		if err != nil {
			break
		}
	}
	if hasAllTools {
		s.failUnexpectedSkips()
	}
	s.printTotals()
	if len(s.failed) > 0 {
		return fmt.Errorf("%d failed", len(s.failed))
	}
	return nil
}

func (s *summary) add(e event) {
	id := testID{strings.TrimPrefix(e.Package, module), e.Test}
	switch {
	case e.Action == "step":
		s.steps = append(s.steps, e)
	case e.Action == "build-output":
		fmt.Fprint(s.out, e.Output)
	case e.Action == "output":
		s.output[id] = append(s.output[id], e.Output)
	case e.Action == "fail":
		s.fail(id)
	case e.Action == "pass" && e.Test == "":
		s.passPackage(id, e.Elapsed)
	case e.Action == "pass":
		s.passed[id] = true
		s.justPassed[id.pkg] = append(s.justPassed[id.pkg], id)
	case e.Action == "skip" && e.Test != "":
		s.skipped[id] = skipReason(s.output[id])
	}
	if e.Action == "pass" || e.Action == "skip" {
		delete(s.output, id)
	}
}

var cachedLine = regexp.MustCompile(`^ok\s+\S+\s+\(cached\)`)

func (s *summary) passPackage(id testID, seconds float64) {
	tests := s.justPassed[id.pkg]
	delete(s.justPassed, id.pkg)
	if !slices.ContainsFunc(s.output[id], cachedLine.MatchString) {
		fmt.Fprintf(s.out, "ok    %s  %.1f s\n", id, seconds)
		s.seconds[id.pkg] += seconds
		return
	}
	fmt.Fprintf(s.out, "ok    %s  cached\n", id)
	for _, test := range tests {
		s.cached[test] = true
	}
}

// fail prints the output of a test. For a package it also prints the output of the tests that did not end, because that
// is where a panic or a timeout is reported.
func (s *summary) fail(id testID) {
	s.failed[id] = true
	for other, lines := range s.output {
		if other == id || id.name == "" && other.pkg == id.pkg {
			fmt.Fprint(s.out, strings.Join(lines, ""))
			delete(s.output, other)
		}
	}
}

var loggedLine = regexp.MustCompile(`^\s+[\w.-]+\.go:\d+: (.*)`)

// skipReason returns the first line of the last message that a test logged.
func skipReason(output []string) string {
	for _, line := range slices.Backward(output) {
		if match := loggedLine.FindStringSubmatch(line); match != nil {
			return match[1]
		}
	}
	return "no reason given"
}

func (s *summary) printTotals() {
	packages := slices.SortedFunc(maps.Keys(s.seconds), func(a, b string) int {
		return cmp.Compare(s.seconds[b], s.seconds[a])
	})
	if len(packages) > slowestPackages {
		fmt.Fprintln(s.out, "\nSlowest packages:")
		for _, pkg := range packages[:slowestPackages] {
			fmt.Fprintf(s.out, "%7.1f s  %s\n", s.seconds[pkg], pkg)
		}
	}
	if len(s.steps) > 0 {
		fmt.Fprintln(s.out, "\nSteps:")
	}
	for _, step := range s.steps {
		fmt.Fprintf(s.out, "%7.0f s  %s\n", step.Elapsed, step.Test)
	}
	byReason := make(map[string][]string)
	skipped := 0
	for id, reason := range s.skipped {
		if !s.passed[id] && !s.failed[id] {
			byReason[reason] = append(byReason[reason], id.String())
			skipped++
		}
	}
	fmt.Fprintln(s.out)
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		fmt.Fprintf(s.out, "%d skipped: %s\n", len(byReason[reason]), reason)
		if names := byReason[reason]; len(names) <= namesPerReason {
			fmt.Fprintf(s.out, "    %s\n", strings.Join(slices.Sorted(slices.Values(names)), "\n    "))
		}
	}
	var failed []string
	for id := range s.failed {
		failed = append(failed, "FAILED  "+id.String()+"\n")
		delete(s.passed, id)
		delete(s.cached, id)
	}
	slices.Sort(failed)
	fmt.Fprint(s.out, strings.Join(failed, ""))
	passed := fmt.Sprint(len(s.passed), " passed")
	if len(s.cached) > 0 {
		passed += fmt.Sprintf(" (%d from the cache)", len(s.cached))
	}
	fmt.Fprintf(s.out, "%s, %d failed, %d skipped\n", passed, len(failed), skipped)
}
