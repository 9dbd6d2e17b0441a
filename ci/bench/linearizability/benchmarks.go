package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// experiment measures one target, or a few related ones.
type experiment struct {
	name, about string
	measure     func(ctx context.Context, b *bench) error
}

var benchmarks = []experiment{
	{
		"memory", "a register with unique values, its operations in memory: one key, 20 clients, 0.1 % indeterminate", memory,
	},
	{"disk", "the same from a file, including decoding", disk},
	{"disk-large", "the same with ten times as many operations", diskLarge},
	{"live", "the same online, during a run", live},
	{"unresolved", "a violation after 20 indeterminate writes", unresolved},
	{"any-model", "100,000 operations of five busy clients with a Porcupine model, all answered", anyModel},
	{"etcd", "the 102 histories of etcd that Porcupine includes", etcd},
	{"invariants", "Raft's invariants, checked over traces", invariants},
}

func names() []string {
	return lists.Map(benchmarks, func(benchmark experiment) string { return benchmark.name })
}

const million = 1_000_000

// porcupineOnRegister lets Porcupine check a hundredth of the register's history, once in a run. It would not
// finish a longer one either.
func (b *bench) porcupineOnRegister(ctx context.Context) (answer, error) {
	if b.register != nil {
		return *b.register, nil
	}
	a, err := runInChild(ctx, task{Name: "porcupine", Mix: defaultMix(million / 100)})
	if err == nil {
		b.register = &a
	}
	return a, err
}

// best returns the fastest of three children, which the rest of the machine disturbed least.
func best(ctx context.Context, t task) (fastest answer, err error) {
	for i := range 3 {
		a, err := runInChild(ctx, t)
		if err != nil {
			return a, err
		}
		if i == 0 || a.Took < fastest.Took {
			fastest = a
		}
	}
	return fastest, nil
}

func memory(ctx context.Context, b *bench) error {
	const target = 150 * time.Millisecond
	ours, err := best(ctx, task{Name: "check", Mix: defaultMix(million)})
	if err != nil {
		return err
	}
	porcupine, err := b.porcupineOnRegister(ctx)
	if err != nil {
		return err
	}
	b.add(row{
		what: "register, 1,000,000 in memory", ours: took(ours.Took), porcupine: porcupineResult(porcupine),
		ratio:  faster(ours, porcupine),
		target: "< " + took(target), met: ours.Verdict == "linearizable" && ours.Took < target,
	})
	return nil
}

func disk(ctx context.Context, b *bench) error {
	return fromDisk(ctx, b, million, 1500*time.Millisecond, 300<<20)
}

func diskLarge(ctx context.Context, b *bench) error {
	return fromDisk(ctx, b, 10*million, 15*time.Second, 1<<30)
}

func fromDisk(ctx context.Context, b *bench, operations int, target time.Duration, memory uint64) error {
	path := filepath.Join(b.dir, "history.jsonl")
	defer func() { _ = os.Remove(path) }() // the directory is removed at the end
	made, err := runInChild(ctx, task{Name: "write", Mix: defaultMix(operations), Path: path})
	if err != nil {
		return err
	}
	fmt.Printf("   %s written in %s, %s\n", made.Detail, took(made.Took), mib(made.Peak))
	ours, err := runInChild(ctx, task{Name: "check-file", Path: path})
	if err != nil {
		return err
	}
	porcupine, err := b.porcupineOnRegister(ctx)
	if err != nil {
		return err
	}
	b.add(row{
		what: fmt.Sprintf("register, %d,000,000 from disk", operations/million), ours: took(ours.Took) + ", " +
			mib(ours.Peak), porcupine: porcupineResult(porcupine),
		ratio: faster(ours, porcupine), target: "< " + took(target) + ", " + mib(memory),
		met: ours.Verdict == "valid" && ours.Operations > operations*99/100 && ours.Took < target && ours.Peak < memory,
	})
	return nil
}

func live(ctx context.Context, b *bench) error {
	const target, growth = 5 * million, 1 << 20
	for _, keys := range []int{1, 100} {
		mix := defaultMix(million)
		mix.Keys = keys
		ours, err := best(ctx, task{Name: "live", Mix: mix})
		if err != nil {
			return err
		}
		b.add(row{
			what: fmt.Sprintf("live, %d keys", keys), ours: fmt.Sprintf("%.1f M ops/s", ours.rate()/million), porcupine: nothing,
			ratio:  nothing,
			target: fmt.Sprintf("> %d M ops/s", target/million), met: ours.Verdict == "" && ours.rate() > target,
		})
	}
	grown, err := runInChild(ctx, task{Name: "live-growth", Mix: defaultMix(6 * million)})
	if err != nil {
		return err
	}
	b.add(row{
		what: "live, heap from 1 M to 6 M operations", ours: fmt.Sprintf("%+d KiB", grown.Grown>>10), porcupine: nothing,
		ratio:  nothing,
		target: fmt.Sprintf("< %d KiB", growth>>10), met: grown.Verdict == "" && grown.Grown < growth,
	})
	return nil
}

func unresolved(ctx context.Context, b *bench) error {
	const target = time.Second
	ours, err := best(ctx, task{Name: "explain", Mix: behindUnresolved})
	if err != nil {
		return err
	}
	fmt.Printf("   %s\n", ours.Detail)
	porcupine, err := runInChild(ctx, task{Name: "porcupine", Mix: behindUnresolved})
	if err != nil {
		return err
	}
	b.add(row{
		what: "violation after 20 indeterminate writes", ours: ours.Verdict + " in " + took(ours.Took),
		porcupine: porcupineResult(porcupine),
		ratio:     faster(ours, porcupine), target: "invalid, explained, < " + took(target),
		met: ours.Verdict == "invalid" && ours.Detail != "" && ours.Took < target,
	})
	return nil
}

func anyModel(ctx context.Context, b *bench) error {
	const target, less = 20, 30
	busy := benchmark.Mix{Seed: 1, Operations: 100_000, Clients: 5, Keys: 1}
	empty, err := runInChild(ctx, task{Name: "hold", Mix: busy})
	if err != nil {
		return err
	}
	ours, err := best(ctx, task{Name: "search", Mix: busy})
	if err != nil {
		return err
	}
	porcupine, err := runInChild(ctx, task{Name: "porcupine", Mix: busy})
	if err != nil {
		return err
	}
	times := porcupine.each() / ours.each()
	room := float64(porcupine.Peak-empty.Peak) / float64(ours.Peak-empty.Peak)
	b.add(row{
		what: "any model, 100,000, time", ours: took(ours.Took), porcupine: porcupineResult(porcupine),
		ratio:  faster(ours, porcupine),
		target: fmt.Sprintf(">= %d times faster", target), met: ours.Verdict == "linearizable" && times >= target,
	})
	b.add(row{
		what: "any model, 100,000, memory in addition to the history's " + mib(empty.Peak), ours: mib(ours.Peak - empty.Peak),
		porcupine: mib(porcupine.Peak - empty.Peak), ratio: fmt.Sprintf("%.0f", room),
		target: fmt.Sprintf(">= %d times less", less), met: ours.Verdict == "linearizable" && room >= less,
	})
	return nil
}

func invariants(ctx context.Context, b *bench) error {
	const target = million
	test := exec.CommandContext(ctx, "go", "test", "-run", "^$", "-bench", "^Benchmark(Add|Decode)$", "-cpu",
		"1", "./internal/checkers/invariants")
	output, err := test.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w (run this in the repository): %s", err, output)
	}
	found := regexp.MustCompile(`([\d.]+) events/s`).FindSubmatch(output)
	if found == nil {
		return fmt.Errorf("the benchmark of internal/checkers/invariants prints no events/s: %s", output)
	}
	rate, err := strconv.ParseFloat(string(found[1]), 64)
	if err != nil {
		return fmt.Errorf("the benchmark of internal/checkers/invariants: %w", err)
	}
	b.add(row{
		what: "trace invariants", ours: fmt.Sprintf("%.1f M events/s", rate/million), porcupine: nothing, ratio: nothing,
		target: fmt.Sprintf("> %d M events/s", target/million), met: rate > target,
	})
	return nil
}
