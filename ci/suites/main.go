//go:build linux && amd64

// Suites runs the test suites of other projects with and without the supervisor of virtual time, and compares their
// results test by test:
//
//	go run ./ci/suites                            # all suites
//	go run ./ci/suites -run 'signal' -v python    # some tests of one suite, with the output of each that differs
//
// It needs Debian 12 with gcc, python3 and cargo. It fetches each suite with apt-get, and builds it in the directory of
// -dir, which also keeps the results without the supervisor. Nothing is installed. The tests run in namespaces whose
// only network is loopback, and never as root.
//
// The exit status is 1 if a test that passes on Linux has another result under the supervisor, unless intended.go has
// the reason.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

var (
	directory = flag.String("dir", "/var/tmp/capsize-suites", "directory for the suites, which every user can reach")
	selection = flag.String("run", "", "run only the tests whose names match this regular expression")
	seed      = flag.Uint64("seed", 1, "seed of the supervisor")
	isVerbose = flag.Bool("v", false, "print the output of each test that differs, and name the slow ones")
)

var errDifference = errors.New("the supervisor differs from Linux")

func main() {
	log.SetFlags(0)
	if os.Getenv(roleVariable) == nativeRole {
		log.Fatal(becomeNativeTest(os.Args[1:]))
	}
	flag.Parse()
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	selected, err := regexp.Compile(*selection)
	if err != nil {
		return err
	}
	chosen := suites
	if flag.NArg() > 0 {
		chosen = nil
	}
	for _, name := range flag.Args() {
		i := slices.IndexFunc(suites, func(s suite) bool { return s.name == name })
		if i < 0 {
			return fmt.Errorf("there is no suite %s, but only %v", name, suites)
		}
		chosen = append(chosen, suites[i])
	}
	for _, s := range chosen {
		if err := s.prepareOnce(); err != nil {
			return fmt.Errorf("prepare %s: %w", s, err)
		}
	}
	if os.Geteuid() == 0 {
		return repeatAsNobody()
	}
	var result error
	for _, s := range chosen {
		err := s.compare(selected)
		if errors.Is(err, errDifference) {
			result = err
		} else if err != nil {
			return fmt.Errorf("%s: %w", s, err)
		}
	}
	return result
}

// compare runs the selected tests of a suite in both ways, and prints those that differ.
func (s suite) compare(selected *regexp.Regexp) error {
	tests, err := s.tests()
	if err != nil {
		return err
	}
	tests = slices.DeleteFunc(tests, func(name string) bool { return !selected.MatchString(name) })
	native, err := s.nativeResults(tests)
	if err != nil {
		return err
	}
	var same, intended, unexplained int
	report := func(name string, got result) {
		switch d := differenceOf(s.name, name); {
		case got.Outcome == passed:
			same++
		case d.reason != "":
			intended++
			fmt.Printf("intended  %s %s: %s\n", s, name, d.reason)
		default:
			unexplained++
			fmt.Printf("DIFFERS   %s %s: %s\n", s, name, got.Outcome)
			if *isVerbose {
				fmt.Println(got.Output)
			}
		}
	}
	var passing []string
	for _, name := range tests {
		switch {
		case native[name].Outcome != passed:
		case differenceOf(s.name, name).isEndless:
			report(name, result{Outcome: "it was not run"})
		default:
			passing = append(passing, name)
		}
	}
	if err := s.runAll(passing, underSupervisor, report); err != nil {
		return err
	}
	fmt.Printf("%s: %d of %d tests pass on Linux; under the supervisor %d pass, %d differ as intended, %d differ\n",
		s, same+intended+unexplained, len(tests), same, intended, unexplained)
	if unexplained > 0 {
		return errDifference
	}
	return nil
}

// nativeResults returns the results of tests without the supervisor, and runs those that have none yet.
func (s suite) nativeResults(tests []string) (map[string]result, error) {
	path := filepath.Join(s.dir(), "linux.json")
	known := make(map[string]result)
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &known)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	missing := slices.DeleteFunc(slices.Clone(tests), func(name string) bool { return known[name].Outcome != "" })
	err = s.runAll(missing, onLinux, func(name string, r result) { known[name] = r })
	if err != nil {
		return nil, err
	}
	text, err = json.MarshalIndent(known, "", "  ")
	if err != nil {
		return nil, err
	}
	return known, os.WriteFile(path, text, 0o644)
}
