package historyfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
)

// call returns an operation in EDN. The result "?" makes it indeterminate.
func call(process int, f, argument, result string) string {
	const event = "{:type :%s, :process %d, :f :%s, :value %s}\n"
	invoke := fmt.Sprintf(event, "invoke", process, f, argument)
	if result == "?" {
		return invoke + fmt.Sprintf(event, "info", process, f, argument)
	}
	return invoke + fmt.Sprintf(event, "ok", process, f, result)
}

// verdictOf returns the verdict with its headline, or the refusal.
func verdictOf(t *testing.T, text, workload string) string {
	path := filepath.Join(t.TempDir(), "history.edn")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	h, err := Open(t.Context(), path, Options{
		Workload: workload, MaxEvents: 1000, Promise: func(any, string) error { return nil },
		Checkers: func(string) ([]checkers.Checker, error) {
			return []checkers.Checker{&linearizability.Checker{Object: linearizability.Queue}}, nil
		},
	})
	if err != nil {
		return err.Error()
	}
	defer h.Close()
	j, err := h.Judge(t.Context())
	if err != nil {
		return err.Error()
	}
	return "(" + j.Verdict + ") " + j.Headline
}

func TestLocksQueuesAndWatchesOfOtherSuites(t *testing.T) {
	lock := func(f string) func(int, string, int) string {
		return func(process int, client string, fence int) string {
			return call(process, f, `"id"`, fmt.Sprintf("{:client %q, :fence %d}", client, fence))
		}
	}
	acquire, release := lock("acquire"), lock("release")
	held := acquire(0, "a", 3)
	twice := held + held + release(0, "a", 0)
	filled := call(0, "enqueue", "9", "9") + call(0, "enqueue", "4", "4")
	for name, c := range map[string]struct{ text, workload, want string }{
		"requests with identifiers":    {call(0, "acquire", "1", "1") + call(0, "release", "2", "2"), "", "(valid)"},
		"a release with its token":     {held + release(0, "a", 3) + acquire(1, "b", 4), "", "(valid)"},
		"a release by a later process": {held + release(5, "a", 0), "", "(valid)"},
		"a release after a timeout":    {call(0, "acquire", "1", "?") + release(5, "a", 0) + acquire(1, "b", 4), "", "(valid)"},
		"a release by another client":  {held + release(1, "b", 0), "", `client "b" (process 1) released a lock that it did not hold`},
		"a release without names":      {call(0, "acquire", "nil", "nil") + call(1, "release", "nil", "nil"), "", "(valid)"},

		"a reentry":                    {twice, "", "pass --workload reentrant-mutex"},
		"one that is forbidden":        {twice, mutex, "(invalid)"},
		"one that is allowed":          {twice + release(0, "a", 0) + acquire(1, "b", 4), reentrantMutex, "(valid)"},
		"one that a timeout may end":   {twice + call(0, "release", "1", "?") + acquire(1, "b", 4), reentrantMutex, "(valid)"},
		"one that is released once":    {twice + acquire(1, "b", 4), "", "(invalid)"},
		"one with another token":       {held + acquire(0, "a", 4), reentrantMutex, "(invalid)"},
		"one token for the next owner": {held + release(0, "a", 0) + acquire(1, "b", 3), reentrantMutex, "(invalid)"},

		"a drained set":           {filled + call(1, "drain", "nil", "#{4 9}"), "", "(valid)"},
		"one that lacks a member": {filled + call(1, "drain", "nil", "#{9}"), "", "(invalid)"},
		"a drained vector":        {filled + call(1, "drain", "nil", "[4 9]"), "", "(invalid)"},
		"the log of a watch":      {call(0, "write", "5", "5") + call(1, "watch", "nil", "{:log [5]}"), "", "cannot be checked"},
	} {
		if got := verdictOf(t, c.text, c.workload); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
