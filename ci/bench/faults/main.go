// Faults measures how fast faults take effect and heal on five containers, compared with a baseline: a new
// SSH connection and a shell command for each node, on all nodes in parallel.
//
//	go run ./ci/bench/faults            # about a minute
//	go run ./ci/bench/faults -rounds 5  # a quick look
//
// Capsize and the baseline take turns on the same containers. A time ends when the last node has confirmed:
// for Capsize with the answer of the agent that the kernel has the rules or that all threads are stopped, for
// the baseline with the exit status 0 of the command, which proves less. The time for Capsize's further
// verification, probes between all pairs of nodes, is reported separately, since the baseline has nothing
// comparable.
//
// The program needs a Docker engine and the image of ci/base-image. It removes its containers. It has no
// targets, so it never fails because of slow results.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/clusters/docker"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/control"
)

const (
	warmUpRounds  = 3 // rounds without results
	upLimit       = time.Minute
	downLimit     = time.Minute
	faultDuration = 50 * time.Millisecond
	// pauseBetween lets the baseline's sessions end, so that they do not slow down the next measurement.
	pauseBetween = 200 * time.Millisecond
)

func main() {
	rounds := flag.Int("rounds", 100, "`number` of measurements of each kind")
	nodes := flag.Int("nodes", 5, "`number` of containers")
	image := flag.String("image", "capsize-node:1", "`image` of the containers, built by ci/base-image")
	flag.Parse()
	if *rounds < 1 || *nodes < 2 || flag.NArg() > 0 {
		fmt.Fprintln(os.Stderr, "faults: want at least one round on at least two nodes, and no arguments")
		os.Exit(64)
	}
	benchmark.Run("faults", "", func(ctx context.Context, dir string) (bool, error) {
		return true, run(ctx, dir, *rounds, *nodes, *image) // it has no targets
	})
}

func run(ctx context.Context, dir string, rounds, nodes int, image string) (err error) {
	b, err := setUp(ctx, dir, nodes, image)
	if b != nil {
		defer func() {
			down, cancel := context.WithTimeout(context.WithoutCancel(ctx), downLimit)
			defer cancel()
			err = errors.Join(err, b.takeDown(down))
		}()
	}
	if err != nil {
		return err
	}
	for round := range warmUpRounds + rounds {
		if round == warmUpRounds {
			clear(b.times)
		}
		for _, measure := range []func(context.Context) error{b.partition, b.baselinePartition, b.pause, b.baselinePause} {
			time.Sleep(pauseBetween)
			if err := measure(ctx); err != nil {
				return err
			}
		}
	}
	return b.report()
}

// bench is a cluster of containers with agents, and the results.
type bench struct {
	cluster    *docker.Cluster
	controller *control.Controller
	processes  map[string]clusters.Process
	pids       map[string]int // of the process on each node, in its own container
	baseline   *baseline
	times      map[string][]time.Duration
}

func setUp(ctx context.Context, dir string, nodes int, image string) (*bench, error) {
	ctx, cancel := context.WithTimeout(ctx, upLimit)
	defer cancel()
	b := &bench{
		processes: make(map[string]clusters.Process), pids: make(map[string]int), times: make(map[string][]time.Duration),
	}
	agent, err := benchmark.Build(ctx, dir, "agent")
	if err != nil {
		return nil, err
	}
	b.cluster, err = docker.New(ctx, docker.Options{
		Run: fmt.Sprintf("bench-faults-%d", os.Getpid()), Image: image, Nodes: nodes,
		Ports: []clusters.Port{{Name: "peer", Number: 7070, Peer: true}},
	})
	if err != nil {
		return b, err
	}
	for _, node := range b.cluster.Nodes() {
		host := b.cluster.Host(node)
		if err := host.Put(ctx, agent, "agent", 0o755); err != nil {
			return b, err
		}
		b.processes[node] = clusters.Process{
			Name: "db", Argv: []string{"/bin/sleep", "100000"}, Dir: host.Dir(), Log: filepath.Join(host.Dir(), "log"),
		}
	}
	b.controller, err = control.Connect(ctx, b.cluster, control.Options{
		Run: "bench", StopOnExpiry: true,
		Argv: func(node string) []string { return []string{filepath.Join(b.cluster.Host(node).Dir(), "agent")} },
	})
	if err != nil {
		return b, err
	}
	for node, process := range b.processes {
		if err := b.controller.Start(ctx, node, process); err != nil {
			return b, err
		}
		running, err := b.controller.Signal(ctx, node, process.Name, "cont")
		if err != nil {
			return b, err
		}
		b.pids[node] = running.Pid
	}
	machines, key := b.cluster.Machines()
	b.baseline = &baseline{machines: machines, key: key}
	return b, nil
}

func (b *bench) takeDown(ctx context.Context) error {
	var problems []error
	if b.controller != nil {
		problems = append(problems, b.controller.Close(ctx))
	}
	if b.cluster != nil {
		problems = append(problems, b.cluster.Close(ctx))
	}
	return errors.Join(problems...)
}

// record adds a result.
func (b *bench) record(what string, took time.Duration) { b.times[what] = append(b.times[what], took) }

// halves returns the largest possible minority and the other nodes.
func (b *bench) halves() (one, other []string) {
	nodes := b.cluster.Nodes()
	return nodes[:(len(nodes)-1)/2], nodes[(len(nodes)-1)/2:]
}

func (b *bench) partition(ctx context.Context) error {
	one, _ := b.halves()
	return b.inject(ctx, "partition", nemesis.Step{
		Fault: "partition", Target: strings.Join(one, ","), Params: map[string]string{"kind": "halves"},
	})
}

func (b *bench) pause(ctx context.Context) error {
	return b.inject(ctx, "pause", nemesis.Step{Fault: "pause", Target: nemesis.All})
}

// inject executes one step as a run does.
func (b *bench) inject(ctx context.Context, what string, step nemesis.Step) error {
	step.Duration = faultDuration
	phases := &phases{}
	n := nemesis.New(nemesis.Config{
		Controller: b.controller, Schedule: nemesis.Schedule{Seed: 1, Steps: []nemesis.Step{step}}, Nodes: b.cluster.Nodes(),
		Processes: b.processes,
		Leader:    func(context.Context) (string, bool) { return "n1", true },
		Ready:     func(context.Context, string) error { return nil },
		Log:       phases,
	})
	if err := n.Run(ctx); err != nil {
		return err
	}
	for _, pair := range []struct {
		name       string
		from, till histories.Phase
	}{{"active", histories.Inject, histories.Landed}, {"healed", histories.Heal, histories.Healed}} {
		began, over := phases.find(pair.from), phases.find(pair.till)
		if over.event.Fault == nil {
			return fmt.Errorf("%s did not become %s: %s", what, pair.name, phases.problem())
		}
		b.record(what+" "+pair.name, over.event.Fault.Took)
		b.record(what+" "+pair.name+", verified", over.at.Sub(began.at))
	}
	return nil
}

// phases records the time of each phase of a fault.
type phases struct {
	mu       sync.Mutex
	recorded []phase
}

type phase struct {
	event histories.Event
	at    time.Time
}

func (p *phases) Record(e histories.Event) histories.Event {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.recorded = append(p.recorded, phase{e, time.Now()})
	return e
}

func (p *phases) find(which histories.Phase) phase {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, one := range p.recorded {
		if one.event.Fault.Phase == which {
			return one
		}
	}
	return phase{}
}

func (p *phases) problem() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, one := range p.recorded {
		if one.event.Error != "" {
			return one.event.Error
		}
	}
	return "no reason recorded"
}

// baselinePartition makes the same partition with the same kernel feature.
func (b *bench) baselinePartition(ctx context.Context) error {
	one, other := b.halves()
	cut := make(map[string]string)
	for _, node := range b.cluster.Nodes() {
		peers := other
		if slices.Contains(other, node) {
			peers = one
		}
		cut[node] = "nft -f - <<'E'\n" + b.baseline.rules(peers) + "E\n"
	}
	took, err := b.baseline.everywhere(ctx, func(node string) string { return cut[node] })
	b.record("partition active, baseline", took)
	if err != nil {
		return err
	}
	took, err = b.baseline.everywhere(ctx, func(string) string { return "nft delete table inet baseline" })
	b.record("partition healed, baseline", took)
	return err
}

func (b *bench) baselinePause(ctx context.Context) error {
	took, err := b.baseline.everywhere(ctx, func(node string) string { return fmt.Sprintf("kill -STOP %d", b.pids[node]) })
	b.record("pause active, baseline", took)
	if err != nil {
		return err
	}
	took, err = b.baseline.everywhere(ctx, func(node string) string { return fmt.Sprintf("kill -CONT %d", b.pids[node]) })
	b.record("pause healed, baseline", took)
	return err
}

func (b *bench) report() error {
	load, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		load = []byte("unknown")
	}
	fmt.Printf("%d containers, %d rounds, %d cores, load %s\n\n", len(b.cluster.Nodes()), len(b.times["pause active"]),
		runtime.NumCPU(), strings.Fields(string(load))[0])
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(table,
		"\tCapsize p50\tp99\tverified p50\tp99\tbaseline p50\tp99\tbaseline/Capsize p50\tp99\tbaseline/verified p50\tp99")
	for _, what := range []string{"partition active", "partition healed", "pause active", "pause healed"} {
		ours, verified, baseline := b.times[what], b.times[what+", verified"], b.times[what+", baseline"]
		_, _ = fmt.Fprint(table, what)
		for _, times := range [][]time.Duration{ours, verified, baseline} {
			_, _ = fmt.Fprintf(table, "\t%s\t%s", short(at(times, 50)), short(at(times, 99)))
		}
		for _, times := range [][]time.Duration{ours, verified} {
			_, _ = fmt.Fprintf(table, "\t%.1f×\t%.1f×", ratio(baseline, times, 50), ratio(baseline, times, 99))
		}
		_, _ = fmt.Fprintln(table)
	}
	return table.Flush()
}

// at returns a percentile.
func at(times []time.Duration, percent int) time.Duration {
	sorted := slices.Sorted(slices.Values(times))
	return sorted[min(len(sorted)-1, len(sorted)*percent/100)]
}

func ratio(a, b []time.Duration, percent int) float64 {
	return float64(at(a, percent)) / float64(at(b, percent))
}

func short(d time.Duration) string { return d.Round(10 * time.Microsecond).String() }
