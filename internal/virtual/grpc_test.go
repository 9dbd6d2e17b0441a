//go:build linux

package virtual_test

import (
	"debug/buildinfo"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// protobufLibrariesOf returns the libraries for gRPC and compose files that the simulator of a file was built from.
func protobufLibrariesOf(t *testing.T, file string) []string {
	t.Helper()
	path, _, err := harness.RunOptions{}.BuildSimulator(t.Context(), virtualPlan(t, file))
	if err != nil {
		t.Fatal(err)
	}
	info, err := buildinfo.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile(`dep\t\S*(connectrpc|protocompile|protobuf|grpc|compose)`).FindAllString(info.String(), -1)
}

func TestASimulationWithoutGRPCCompilesNoneOfItsLibraries(t *testing.T) {
	testenv.Slow(t)
	if found := protobufLibrariesOf(t, "testdata/lines/lines.yaml"); len(found) > 0 {
		t.Errorf("the simulator has %q", found)
	}
}

func TestGRPCCallsRepeatInVirtualTime(t *testing.T) {
	testenv.Nightly(t)
	t.Cleanup(session.EndSimulators)
	const file = "testdata/grpc/store.yaml"
	if found := protobufLibrariesOf(t, file); len(found) != 3 {
		t.Errorf("the simulator has %q, want connect, protocompile and protobuf", found)
	}
	run := func(setting string, want harness.Status) string {
		plan := virtualPlan(t, file)
		plan.Seed = 1
		plan.Nodes = 1
		plan.Rate = 100
		plan.MinOK = 10
		plan.TimeLimit = 10 * time.Second
		plan.Nemesis = []string{"pause"}
		plan.Settings = []string{setting}
		judgement, report, err := runInSession(t, plan)
		if err != nil {
			t.Fatal(err)
		}
		if judgement.Status != want {
			t.Errorf("with %s, the run is %s: %s", setting, judgement.Verdict, judgement.Headline)
		}
		history, err := os.ReadFile(harness.Directory(report.Dir).History())
		if err != nil {
			t.Fatal(err)
		}
		return string(history)
	}
	first := run("forget=false", harness.StatusValid)
	run("forget=true", harness.StatusInvalid)
	if run("forget=false", harness.StatusValid) != first {
		t.Error("the seed has given another history")
	}
}
