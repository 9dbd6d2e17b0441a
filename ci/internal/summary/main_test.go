package main

import (
	"encoding/json"
	"strings"
	"testing"
)

// run summarizes events, and returns the output and whether the summary reports a failure.
func run(t testing.TB, prefix string, events ...event) (string, bool) {
	t.Helper()
	var in, out strings.Builder
	in.WriteString(prefix)
	for _, e := range events {
		e.Package = module + "p"
		if err := json.NewEncoder(&in).Encode(e); err != nil {
			t.Fatal(err)
		}
	}
	err := summarize(strings.NewReader(in.String()), &out, false)
	return out.String(), err != nil
}

func TestSkipsAreCountedWithTheirReasons(t *testing.T) {
	out, failed := run(t, "== unit\n",
		event{Action: "output", Test: "TestQuiet", Output: "    p_test.go:1: noise\n"}, event{Action: "pass", Test: "TestQuiet"},
		event{Action: "output", Test: "TestDocker", Output: "    p_test.go:7: no engine\n"},
		event{Action: "output", Test: "TestDocker", Output: "--- SKIP: TestDocker\n"}, event{Action: "skip", Test: "TestDocker"},
		event{Action: "skip", Test: "TestInALaterStep"}, event{Action: "pass", Test: "TestInALaterStep"},
		event{Action: "pass", Elapsed: 2})
	want := "== unit\nok    p  2.0 s\n\n1 skipped: no engine\n    p TestDocker\n2 passed, 0 failed, 1 skipped\n"
	if out != want || failed {
		t.Errorf("failed: %t, with the output\n%s", failed, out)
	}
}

func TestAFailureIsShownAndFailsTheSummary(t *testing.T) {
	for name, events := range map[string][]event{
		"a test":                 {{Action: "output", Test: "TestA", Output: "the cause\n"}, {Action: "fail", Test: "TestA"}},
		"a test that panics":     {{Action: "output", Test: "TestA", Output: "the cause\n"}, {Action: "fail"}},
		"a build":                {{Action: "build-output", Output: "the cause\n"}, {Action: "fail"}},
		"a test in only one run": {{Action: "output", Test: "TestA", Output: "the cause\n"}, {Action: "fail", Test: "TestA"}, {Action: "pass", Test: "TestA"}},
	} {
		out, failed := run(t, "", events...)
		if !failed || !strings.HasPrefix(out, "the cause\n") || !strings.HasSuffix(out, "0 passed, 1 failed, 0 skipped\n") {
			t.Errorf("%s: failed: %t, with the output\n%s", name, failed, out)
		}
	}
}

func TestOnlyAListedSkipPassesIfAllToolsAreInstalled(t *testing.T) {
	for reason, fails := range map[string]bool{"needs root": true, "very slow: ci/test nightly runs it": false} {
		events := `{"Action":"output","Package":"p","Test":"TestA","Output":"    p_test.go:7: ` + reason + `"}
{"Action":"skip","Package":"p","Test":"TestA"}`
		var out strings.Builder
		err := summarize(strings.NewReader(events), &out, true)
		if (err != nil) != fails || strings.Contains(out.String(), "FAILED  p TestA") != fails {
			t.Errorf("%s: %v\n%s", reason, err, &out)
		}
	}
}

func TestCachedTestsAndTheTimesOfStepsAreShown(t *testing.T) {
	out, failed := run(t, "",
		event{Action: "pass", Test: "TestFresh"}, event{Action: "output", Output: "ok  \tp\t0.1s\n"}, event{Action: "pass", Elapsed: 1},
		event{Action: "pass", Test: "TestOld"}, event{Action: "output", Output: "ok  \tp\t(cached)\n"}, event{Action: "pass"},
		event{Action: "step", Test: "short", Elapsed: 12})
	want := "ok    p  1.0 s\nok    p  cached\n\nSteps:\n     12 s  short\n\n2 passed (1 from the cache), 0 failed, 0 skipped\n"
	if out != want || failed {
		t.Errorf("failed: %t, with the output\n%s", failed, out)
	}
}
