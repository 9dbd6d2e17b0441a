package launch

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/observer"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/systems"
)

func useSecret(t *testing.T) (reference, value string) {
	t.Helper()
	reference, value = "secret(env:PHASES_TOKEN)", "tr0ub4dor-and-3"
	t.Setenv("PHASES_TOKEN", value)
	if err := secrets.Resolve("", reference); err != nil {
		t.Fatal(err)
	}
	return reference, value
}

func TestAProcessGetsItsSecretsAndNoRecordHasThem(t *testing.T) {
	reference, value := useSecret(t)
	plan := probe.Plan{NodeEnv: []string{"TOKEN=" + reference}}
	process := Prepare(&plan, clusters.Process{}, new(systems.Capabilities), nil)
	if !slices.Contains(process.Env, "TOKEN="+value) {
		t.Errorf("the environment is %q", process.Env)
	}
	var text strings.Builder
	log := simulated.NewLog(&text)
	if err := log.Begin(process); err != nil {
		t.Fatal(err)
	}
	log.Print("login with " + value)
	history := simulated.NewHistory(clock.Goroutines{Origin: time.Now()})
	observer.Record(history, histories.Event{F: histories.Exited, Exit: &histories.Exit{Tail: []string{"login with " + value}}})
	for _, got := range []string{strings.TrimSpace(text.String()), history.Events()[0].Exit.Tail[0]} {
		if got != "login with "+secrets.Redacted {
			t.Errorf("%q was recorded", got)
		}
	}
}

func TestALongLogKeepsVotesAndRestarts(t *testing.T) {
	can := &systems.Capabilities{VoteLine: regexp.MustCompile(`^voted`)}
	process := Prepare(new(probe.Plan), clusters.Process{}, can, nil)
	var text strings.Builder
	log := simulated.NewLog(&text)
	flood := func(mebibytes int) {
		for range mebibytes << 10 {
			log.Print(strings.Repeat("x", 1023))
		}
	}
	for _, mebibytes := range []int{logfile.HeadSize>>20 + 3, 0} {
		if err := log.Begin(process); err != nil {
			t.Fatal(err)
		}
		flood(mebibytes)
		log.Print("voted")
		flood(3)
	}
	cut := log.Finish()
	got := text.String()
	if strings.Count(got, "\nvoted\n") != 2 || strings.Count(got, loglines.Restart) != 1 || cut.Bytes == 0 {
		t.Errorf("%d votes and %d restarts in %d bytes; %d were cut",
			strings.Count(got, "\nvoted\n"), strings.Count(got, loglines.Restart), len(got), cut.Bytes)
	}
}

func TestAPasswordThatIsAWordOfAnErrorLeavesItsMeaning(t *testing.T) {
	for _, word := range []string{"leader", "refused", "panic", "space", "assertion"} {
		secrets.Adopt("A_WORD", word)
	}
	Prepare(new(probe.Plan), clusters.Process{}, new(systems.Capabilities), nil)
	for _, text := range []string{
		new(histories.NotLeader).Error(), "dial: connection refused", "panic: now", "write: no space left on device",
		"assertion failed: x",
	} {
		if got := secrets.Hide(text + "; password leader"); got != text+"; password "+secrets.Redacted {
			t.Errorf("%q became %q", text, got)
		}
	}
}
