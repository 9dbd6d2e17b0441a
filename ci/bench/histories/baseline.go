package main

import (
	"context"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
)

var baseline = flag.String("baseline", "", "compare the speed on transactions with that of the checker at this `path`")

// minSpeedup is the target for the ratio of the baseline's processor time to that of the checker.
const minSpeedup = 2

// compared are the histories on which the checker is compared with a baseline.
var compared = []struct {
	name   string
	shape  shape
	format format
}{
	{"lists in EDN", narrow("append"), asEDN},
	{"lists in history.jsonl", narrow("append"), asOwn},
	{"registers in EDN", narrow("w"), asEDN},
	{"registers in history.jsonl", narrow("w"), asOwn},
	{"lists with a stale read in EDN", narrow("append").stale(), asEDN},
	{"lists with a stale read in history.jsonl", narrow("append").stale(), asOwn},
	{"registers with a stale read in EDN", narrow("w").stale(), asEDN},
	{"registers with a stale read in history.jsonl", narrow("w").stale(), asOwn},
	{"many lists with unknown results in EDN", wide("append"), asEDN},
	{"many registers with unknown results in history.jsonl", wide("w"), asOwn},
}

// compare runs the checker and the baseline on the same histories, and reports whether the checker is fast enough on
// all of them. It is an error if the two find different things.
func compare(ctx context.Context, checker, dir string, operations int) (met bool, err error) {
	met = true
	measured := 0
	for _, c := range compared {
		if !strings.Contains(c.name, *only) {
			continue
		}
		path := filepath.Join(dir, "history")
		if err := write(path, c.format, c.shape.generate, operations); err != nil {
			return false, fmt.Errorf("write %s: %w", c.name, err)
		}
		verdict := 0
		if c.shape.isStale {
			verdict = 1
		}
		theirs, err := benchmark.Measure(exec.CommandContext(ctx, *baseline, "check", path), verdict)
		if err != nil {
			return false, err
		}
		ours, err := benchmark.Measure(exec.CommandContext(ctx, checker, "check", path), verdict)
		if err != nil {
			return false, err
		}
		if found := summary.FindString(ours.Output); found == "" || found != summary.FindString(theirs.Output) {
			return false, fmt.Errorf("%s: the results differ:\n%s\nThe baseline prints:\n%s", c.name, ours.Output, theirs.Output)
		}
		speedup := theirs.Processor.Seconds() / ours.Processor.Seconds()
		fmt.Printf("%d transactions on %s: %s; baseline %s: %.2f times as fast, and %.2f times in elapsed time\n",
			operations, c.name, ours, theirs, speedup, theirs.Elapsed.Seconds()/ours.Elapsed.Seconds())
		met = met && speedup >= minSpeedup
		measured++
	}
	if measured == 0 {
		return false, fmt.Errorf("no benchmark has %q in its name", *only)
	}
	return met, nil
}

// summary matches what a checker prints about a valid history, or about the strongest model of an invalid one.
var summary = regexp.MustCompile(`\d+ transactions with \d+ dependencies are .*|not strict.serializable \(.*?\)`)
