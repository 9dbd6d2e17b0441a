// Command vulnerabilities reads the output of govulncheck -format json, and fails if Capsize calls vulnerable code for
// which there is no exception. govulncheck itself has no exceptions.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
)

const dockerDaemon = "it is a fault of Docker's daemon, whereas Capsize uses only the client in that module"

// exceptions has the reasons for which vulnerabilities do not affect Capsize. An exception lapses when its module has a
// version with a fix.
var exceptions = map[vulnerability]string{
	{"GO-2026-4883", "github.com/docker/docker"}: dockerDaemon,
	{"GO-2026-4887", "github.com/docker/docker"}: dockerDaemon,
	{"GO-2026-5617", "github.com/docker/docker"}: dockerDaemon,
	{"GO-2026-5668", "github.com/docker/docker"}: dockerDaemon,
	{"GO-2026-5746", "github.com/docker/docker"}: dockerDaemon,
}

type vulnerability struct{ id, module string }

// message is one of the values that govulncheck prints.
type message struct {
	Config  *struct{} // only the first one has it
	Finding *struct {
		OSV          string
		FixedVersion string `json:"fixed_version"`
		// Trace begins at the vulnerable code. It has a function only if that is called.
		Trace []struct{ Module, Function string }
	}
}

func main() {
	if err := judge(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// judge prints a line for each vulnerability that is called.
func judge(in io.Reader, out io.Writer) error {
	fixes, err := readCalled(in)
	if err != nil {
		return fmt.Errorf("read the output of govulncheck: %w", err)
	}
	var problems []error
	byID := func(a, b vulnerability) int { return strings.Compare(a.id, b.id) }
	for _, v := range slices.SortedFunc(maps.Keys(fixes), byID) {
		switch reason := exceptions[v]; {
		case fixes[v] != "":
			problems = append(problems, fmt.Errorf("%s: update %s to %s", v.id, v.module, fixes[v]))
		case reason == "":
			problems = append(problems, fmt.Errorf("%s: %s has no fix: see https://pkg.go.dev/vuln/%[1]s", v.id, v.module))
		default:
			_, _ = fmt.Fprintf(out, "%s is accepted, because %s\n", v.id, reason) // only the status matters
		}
	}
	return errors.Join(problems...)
}

// readCalled returns the vulnerabilities that are called, each with the version that fixes it, if there is one.
func readCalled(in io.Reader) (map[vulnerability]string, error) {
	fixes := make(map[vulnerability]string)
	hasRun := false
	for decoder := json.NewDecoder(in); decoder.More(); {
		var m message
		if err := decoder.Decode(&m); err != nil {
			return nil, err
		}
		hasRun = hasRun || m.Config != nil
		if f := m.Finding; f != nil && len(f.Trace) > 0 && f.Trace[0].Function != "" {
			fixes[vulnerability{f.OSV, f.Trace[0].Module}] = f.FixedVersion
		}
	}
	if !hasRun {
		return nil, errors.New("it has no report")
	}
	return fixes, nil
}
