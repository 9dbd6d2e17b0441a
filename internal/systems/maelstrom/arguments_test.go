package maelstrom

import (
	"strings"
	"testing"
)

func TestMaelstromsFlagsAreTranslated(t *testing.T) {
	for _, c := range [][2]string{
		{"run --system maelstrom -w lin-kv --bin ./node --time-limit 60 --rate 100 --node-count 3 --concurrency 10n",
			"run --system=maelstrom --workload=register --node-binary=./node --time-limit=60s --rate=100 --nodes=3 --concurrency=30"},
		{"run --concurrency=2n --workload=txn-list-append --system=maelstrom", "run --concurrency=10 --workload=list-transactions --system=maelstrom"},
		{"run --system maelstrom --workload txn-rw-register --time-limit 1m --concurrency 7", "run --system=maelstrom --workload=register-transactions --time-limit=1m --concurrency=7"},
		{"run --system maelstrom -w kafka --consistency-models read-committed --nemesis-interval 3 --key-count 4 --max-writes-per-key 16",
			"run --system=maelstrom --workload=kafka --consistency=read-committed --nemesis-interval=3s --keys=4 --ops-per-key=16"},
		{"run --system maelstrom -w unique-ids --node-args -w --json", "run --system=maelstrom --workload=unique-ids --node-args=-w --json"},
		{"run --system maelstrom --time-limit x --concurrency n -w", "run --system=maelstrom --time-limit=x --concurrency=n -w"},
		{"run --system maelstrom --concurrency 2n --nodes n1,n2,n3", "run --system=maelstrom --concurrency=6 --nodes=3"},
		{"run --system maelstrom --nodes 3x --log-stderr --log-net-send", "run --system=maelstrom --nodes=3x"},
		{"run --system maelstrom --latency 100 --latency-dist uniform --topology tree4", "run --system=maelstrom --link-delay=100ms --settings=topology=tree4"},
		{"run --system maelstrom --latency-dist normal --node-args --log-stderr", "run --system=maelstrom --latency-dist=normal --node-args=--log-stderr"},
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

func TestFlagsWithAnotherEffectAreNamed(t *testing.T) {
	for flags, want := range map[string]int{
		"--latency 5 --latency-dist constant --topology line --nodes 3 --rate 5": 0,
		"--latency-dist exponential": 1, "--log-net-send --log-net-recv": 1, "--nodes a,b --log-stderr --rate 0": 3,
	} {
		if got := Differences(strings.Fields("run --system maelstrom --bin node " + flags)); len(got) != want {
			t.Errorf("%s: %q", flags, got)
		}
	}
}

func TestEachTopologyHasItsNeighbours(t *testing.T) {
	nodes := strings.Split("abcdefg", "")
	for topology, want := range map[string]string{"grid": "ace", "line": "ac", "total": "acdefg", "tree": "ade", "tree3": "aefg", "tree4": "afg"} {
		if got := strings.Join(neighboursIn(topology, nodes)["b"], ""); got != want {
			t.Errorf("%s: %s, want %s", topology, got, want)
		}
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
