package maelstrom

import (
	"strings"
	"testing"
)

func TestMaelstromsFlagsAreTranslated(t *testing.T) {
	for _, c := range [][2]string{
		{"run --system maelstrom -w lin-kv --bin ./node --time-limit 60 --rate 100 --node-count 3 --concurrency 10n",
			"run --system=maelstrom --workload=register --node-binary=./node --time-limit=60s --rate 100 --nodes=3 --concurrency=30"},
		{"run --concurrency=2n --workload=txn-list-append --system=maelstrom", "run --concurrency=10 --workload=list-transactions --system=maelstrom"},
		{"run --system maelstrom --workload txn-rw-register --time-limit 1m --concurrency 7", "run --system=maelstrom --workload=register-transactions --time-limit=1m --concurrency=7"},
		{"run --system maelstrom -w kafka --consistency-models read-committed --nemesis-interval 3 --key-count 4 --max-writes-per-key 16",
			"run --system=maelstrom --workload=kafka --consistency=read-committed --nemesis-interval=3s --keys=4 --ops-per-key=16"},
		{"run --system maelstrom -w unique-ids --node-args -w --json", "run --system=maelstrom --workload=unique-ids --node-args=-w --json"},
		{"run --system maelstrom --time-limit x --concurrency n -w", "run --system=maelstrom --time-limit=x --concurrency=n -w"},
		{"run --system etcd -w lin-kv --time-limit 60", "run --system etcd -w lin-kv --time-limit 60"},
		{"check runs/latest", "check runs/latest"},
	} {
		if got := strings.Join(Arguments(strings.Fields(c[0]), 5), " "); got != c[1] {
			t.Errorf("%s:\n%s, want\n%s", c[0], got, c[1])
		}
	}
}

func TestFlagsWithoutACounterpartAreAnswered(t *testing.T) {
	if Instead("latency") == "" || Instead("seed") != "" {
		t.Errorf("%q, %q", Instead("latency"), Instead("seed"))
	}
}

func TestMaelstromsOwnCommandLinesAreRecognized(t *testing.T) {
	for line, want := range map[string]bool{
		"run --system maelstrom -w echo --bin ./node":                 true,
		"run --bin=./node --system=maelstrom":                         true,
		"run --system maelstrom --node-binary ./node --workload echo": false,
		"run --system maelstrom --node-binary ./node --node-args -w":  false,
		"run --system etcd -w register":                               false,
	} {
		if got := IsMaelstromCommandLine(strings.Fields(line)); got != want {
			t.Errorf("%s: %v", line, got)
		}
	}
}
