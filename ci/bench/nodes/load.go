package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	keys = 10_000
	// stallTimeout is how long a measurement waits for the last answers.
	stallTimeout = 10 * time.Second
	// maxRepeats is how many times a measurement is repeated because the leader has changed.
	maxRepeats = 3
	// pauseBetween separates measurements, so that the disk can finish the writes of the previous one.
	pauseBetween = 100 * time.Millisecond
)

// variant is a system with a number of connections.
type variant struct {
	cluster     *cluster
	connections int  // shared by the clients; 0: one for each client
	spread      bool // its clients use all nodes in turn, whatever the options say
}

func (v variant) String() string {
	if v.spread {
		return v.cluster.name() + ", all nodes"
	}
	switch v.connections {
	case 0:
		return v.cluster.name()
	case 1:
		return v.cluster.name() + ", 1 connection"
	}
	return fmt.Sprintf("%s, %d connections", v.cluster.name(), v.connections)
}

// measurement is the result of one time window.
type measurement struct {
	puts      int
	window    time.Duration
	p50, p99  time.Duration
	serverCPU time.Duration // of all three nodes
	clientCPU time.Duration
}

func (m measurement) perSecond() float64 { return float64(m.puts) / m.window.Seconds() }

// perPut returns a CPU time in microseconds per put.
func (m measurement) perPut(cpu time.Duration) float64 {
	return cpu.Seconds() * 1e6 / float64(max(m.puts, 1))
}

// result has all measurements for a number of clients.
type result struct {
	clients int
	theirs  []series // one for each number of connections
	ours    series
	repeats int // measurements repeated because the leader had changed
}

// series has the measurements of one variant, by round.
type series struct {
	variant variant
	rounds  []measurement
}

// measureLoad measures both systems with each number of clients, in every round. The systems alternate in
// being measured first.
func measureLoad(ctx context.Context, o options, theirs, ours *cluster, progress io.Writer) ([]result, error) {
	results := make([]result, len(o.clients))
	for i, clients := range o.clients {
		results[i] = result{clients: clients, ours: series{variant: variant{cluster: ours}}}
		for _, connections := range capped(o.connections, clients) {
			results[i].theirs = append(results[i].theirs, series{variant: variant{cluster: theirs, connections: connections}})
		}
	}
	return results, measureRounds(ctx, o, results, progress)
}

// measureRounds adds the measurements of all rounds to the series of the results.
func measureRounds(ctx context.Context, o options, results []result, progress io.Writer) error {
	for round := range o.rounds {
		for i := range results {
			r := &results[i]
			line := []string{fmt.Sprintf("round %d of %d, %d clients:", round+1, o.rounds, r.clients)}
			for _, s := range r.turn(round) {
				m, repeats, err := s.variant.measureUnderOneLeader(ctx, o, r.clients)
				if err != nil {
					return fmt.Errorf("%s with %d clients: %w", s.variant, r.clients, err)
				}
				s.rounds = append(s.rounds, m)
				r.repeats += repeats
				line = append(line, fmt.Sprintf("%s %.0f/s;", s.variant, m.perSecond()))
			}
			fmt.Fprintln(progress, strings.Join(line, " "))
		}
	}
	return nil
}

// capped returns the numbers in ascending order, limited to most.
func capped(numbers []int, most int) []int {
	var cut []int
	for _, n := range numbers {
		cut = append(cut, min(n, most))
	}
	slices.Sort(cut)
	return slices.Compact(cut)
}

// turn returns all series in the order of a round.
func (r *result) turn(round int) []*series {
	var all []*series
	for i := range r.theirs {
		all = append(all, &r.theirs[i])
	}
	all = append(all, &r.ours)
	if round%2 == 1 {
		slices.Reverse(all)
	}
	return all
}

// measureUnderOneLeader repeats a measurement until the leader is the same before and after it, since the
// duration of an election is not the subject. It returns the number of discarded measurements.
func (v variant) measureUnderOneLeader(ctx context.Context, o options, clients int) (measurement, int, error) {
	for repeats := 0; ; repeats++ {
		leader, err := v.cluster.leader(ctx)
		if err != nil {
			return measurement{}, 0, err
		}
		m, failed := v.measure(ctx, o, clients, leader)
		after, err := v.cluster.leader(ctx)
		if err != nil {
			return measurement{}, 0, errors.Join(failed, err)
		}
		switch {
		case after == leader && failed == nil:
			return m, repeats, nil
		case after == leader && o.groups == 0: // with many groups, the leader of another one may have changed
			return measurement{}, 0, failed
		case repeats == maxRepeats:
			return measurement{}, 0, errors.Join(failed, fmt.Errorf("the leader changed in each of %d measurements", repeats+1))
		}
	}
}

// measure runs the clients for the warm-up and the window, and counts the puts that are answered within the
// window.
func (v variant) measure(ctx context.Context, o options, clients, leader int) (measurement, error) {
	addresses := []string{v.cluster.members[leader].client}
	if o.spread || v.spread {
		addresses = addresses[:0]
		for _, m := range v.cluster.members {
			addresses = append(addresses, m.client)
		}
	}
	puts, disconnect, err := v.cluster.connect(ctx, addresses, clients, v.connections)
	if err != nil {
		return measurement{}, err
	}
	defer disconnect()
	if err := waitUntil(ctx, time.Now().Add(pauseBetween)); err != nil {
		return measurement{}, err
	}
	begin := time.Now().Add(o.warmup)
	d := newDrive(ctx, puts, o.valueBytes, begin, begin.Add(o.window))
	m := measurement{window: o.window}
	m.serverCPU, m.clientCPU, err = v.cluster.cpuBetween(ctx, d.begin, d.end)
	latencies, failed := d.wait()
	slices.Sort(latencies)
	m.puts, m.p50, m.p99 = len(latencies), percentile(latencies, 50), percentile(latencies, 99)
	return m, errors.Join(failed, err)
}

// cpuBetween waits until end, and returns the CPU time that the nodes and this program used from begin to
// end.
func (c *cluster) cpuBetween(ctx context.Context, begin, end time.Time) (servers, clients time.Duration, err error) {
	sampleAt := func(at time.Time) (servers, clients time.Duration) {
		err = errors.Join(err, waitUntil(ctx, at))
		servers, failed := c.cpu()
		err = errors.Join(err, failed)
		clients, failed = ownCPUTime()
		err = errors.Join(err, failed)
		return servers, clients
	}
	servers0, clients0 := sampleAt(begin)
	servers1, clients1 := sampleAt(end)
	return servers1 - servers0, clients1 - clients0, err
}

// waitUntil waits until a time, or returns the reason if ctx ends first.
func waitUntil(ctx context.Context, at time.Time) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(time.Until(at)):
		return nil
	}
}

// drive is a set of running clients. Each sends its next put when the previous one is answered.
type drive struct {
	begin, end time.Time // of the window
	running    sync.WaitGroup
	cancel     context.CancelFunc
	stalled    *time.Timer
	latencies  [][]time.Duration // by client
	errs       []error           // by client
}

// newDrive starts the clients. They stop at end or at the first error.
func newDrive(ctx context.Context, puts []put, valueBytes int, begin, end time.Time) *drive {
	d := &drive{begin: begin, end: end, latencies: make([][]time.Duration, len(puts)), errs: make([]error, len(puts))}
	// The context has no deadline, because gRPC would send it with every put, unlike HTTP.
	ctx, cancel := context.WithCancelCause(ctx)
	d.cancel = func() { cancel(nil) }
	d.stalled = time.AfterFunc(time.Until(end)+stallTimeout, func() {
		cancel(fmt.Errorf("a put is not answered %s after the end of the window", stallTimeout))
	})
	for i, put := range puts {
		source := rand.New(rand.NewPCG(uint64(i), uint64(len(puts)))) // the same keys for both systems
		d.running.Go(func() {
			for d.errs[i] == nil && time.Now().Before(end) {
				key := fmt.Sprintf("k%07d", source.IntN(keys))
				value := text(source, valueBytes)
				sent := time.Now()
				err := put(ctx, key, value)
				answered := time.Now()
				if err != nil {
					d.errs[i] = fmt.Errorf("put %s: %w", key, errors.Join(err, context.Cause(ctx)))
				} else if !answered.Before(begin) && answered.Before(end) {
					d.latencies[i] = append(d.latencies[i], answered.Sub(sent))
				}
			}
		})
	}
	return d
}

// wait waits until all clients have stopped. It returns the latencies of the puts that were answered within
// the window, or the error of the first client that has one.
func (d *drive) wait() ([]time.Duration, error) {
	d.running.Wait()
	d.stalled.Stop()
	d.cancel()
	for _, err := range d.errs {
		if err != nil {
			return nil, err
		}
	}
	return slices.Concat(d.latencies...), nil
}

// text returns n random letters.
func text(source *rand.Rand, n int) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = 'a' + byte(source.IntN(26))
	}
	return string(b)
}
