package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
	"github.com/capsize-raft/capsize/internal/histories/jepsen"
)

// compare has the times for one history, each the best of several attempts.
type compare struct {
	Name                        string
	Search, Register, Porcupine time.Duration
	Legal                       bool
}

const etcdHistories = 102

func etcd(ctx context.Context, b *bench) error {
	const target = 20
	a, err := runInChild(ctx, task{Name: "etcd"})
	if err != nil {
		return err
	}
	var sum compare
	var slower strings.Builder
	for _, c := range a.Compared {
		sum.Search, sum.Register, sum.Porcupine = sum.Search+c.Search, sum.Register+c.Register, sum.Porcupine+c.Porcupine
		if c.Search > c.Porcupine {
			fmt.Fprintf(&slower, "; %s: %s, Porcupine %s", c.Name, c.Search, c.Porcupine)
		}
	}
	closest := slices.MinFunc(a.Compared, func(x, y compare) int { return cmp.Compare(x.times(), y.times()) })
	all := len(a.Compared) == etcdHistories
	b.add(row{
		what: fmt.Sprintf("any model, %d histories of etcd", len(a.Compared)), ours: took(sum.Search),
		porcupine: took(sum.Porcupine),
		ratio: fmt.Sprintf("%.0f in total, %.2f at least (%s)", sum.Porcupine.Seconds()/sum.Search.Seconds(),
			closest.times(), closest.Name),
		target: "never slower", met: all && slower.String() == "",
	})
	if slower.String() != "" {
		fmt.Println("   slower:", strings.TrimPrefix(slower.String(), "; "))
	}
	times := sum.Porcupine.Seconds() / sum.Register.Seconds()
	b.add(row{
		what: fmt.Sprintf("register search, %d histories of etcd", len(a.Compared)), ours: took(sum.Register),
		porcupine: took(sum.Porcupine),
		ratio:     fmt.Sprintf("%.0f", times), target: fmt.Sprintf(">= %d times faster", target), met: all && times >= target,
	})
	return nil
}

// times returns how many times faster than Porcupine the search with a model is.
func (c compare) times() float64 { return c.Porcupine.Seconds() / c.Search.Seconds() }

// eachHistory reads the histories of etcd in Porcupine's module, except those whose cluster did not start.
func eachHistory(ctx context.Context, do func(name string, ops []registers.Op) error) error {
	paths, err := benchmark.PorcupineHistories(ctx, "jepsen/etcd_*.log")
	if err != nil {
		return err
	}
	for _, path := range paths {
		ops, err := readEtcd(path)
		if err != nil {
			return err
		}
		if len(ops) == 0 {
			continue
		}
		if err := do(strings.TrimSuffix(filepath.Base(path), ".log"), ops); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// compareAll checks each history of etcd with each method.
func compareAll() (a answer, err error) {
	err = eachHistory(context.Background(), func(name string, ops []registers.Op) error {
		c, err := compareOne(ops)
		c.Name = name
		a.Compared = append(a.Compared, c)
		return err
	})
	return a, err
}

func compareOne(ops []registers.Op) (c compare, err error) {
	model, history := model(), forPorcupine(ops)
	ctx := context.Background()
	var bySearch, byRegister search.Outcome
	ways := []struct {
		took *time.Duration
		run  func()
	}{
		{&c.Search, func() {
			bySearch = search.Check(ctx, search.Model{Model: model}, history, search.Limits{}).Outcome
		}},
		{&c.Porcupine, func() { c.Legal = porcupine.CheckOperations(model, history) }},
		{&c.Register, func() { byRegister = search.CheckRegister(ctx, ops, search.Limits{}).Outcome }},
	}
	// The shortest time is the one that the rest of the machine disturbed least.
	const tries, enough = 5, 200 * time.Millisecond
	for try, began := 0, time.Now(); try < tries && (try == 0 || time.Since(began) < enough); try++ {
		for _, way := range ways {
			if took := each(way.run); try == 0 || took < *way.took {
				*way.took = took
			}
		}
	}
	want := search.Illegal
	if c.Legal {
		want = search.Linearizable
	}
	if bySearch != want || byRegister != want {
		return c, fmt.Errorf("the verdicts differ: Porcupine says %s, the search %s, the register search %s",
			want, bySearch, byRegister)
	}
	return c, nil
}

// each calls run repeatedly for a short time, and returns the average duration.
func each(run func()) time.Duration {
	const while = 2 * time.Millisecond
	began := time.Now()
	for n := time.Duration(1); ; n++ {
		run()
		if took := time.Since(began); took > while {
			return took / n
		}
	}
}

// readEtcd reads a log of Jepsen.
func readEtcd(path string) ([]registers.Op, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // only reading
	events, err := jepsen.ReadLog(file)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	// In these logs a compare-and-swap that failed without a reason has found another value, as Porcupine reads them.
	for i := range events {
		if e := &events[i]; e.Type == histories.Fail && e.F == "cas" && e.Error == "" {
			e.Refused = true
		}
	}
	var ops []registers.Op
	for _, op := range histories.Operations(events) {
		if op.Type != histories.Fail || op.Refused {
			ops = append(ops, registerOp(op))
		}
	}
	return ops, nil
}

func registerOp(op histories.Operation) registers.Op {
	o := registers.Op{Call: int64(op.Call), Return: int64(op.Return)}
	if op.Type == histories.Info {
		o.Return = registers.Never
	}
	switch pair, _ := op.Input.Ints(); {
	case op.F == "write":
		o.Kind = registers.Write
		o.Value, _ = op.Input.Int()
	case op.F == "cas":
		o.Kind, o.Expected, o.Value = registers.Swap, pair[0], pair[1]
		if op.Refused {
			o.Kind = registers.Refused
		}
	case op.Type == histories.OK:
		var held bool
		if o.Value, held = op.Output.Int(); !held {
			o.Value = registers.Nothing
		}
	}
	return o
}
