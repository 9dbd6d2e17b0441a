package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// options hold the command line.
type options struct {
	rounds      int
	window      time.Duration // of one measurement
	warmup      time.Duration // before it, under the same load
	idle        time.Duration // how long new nodes idle before they are measured
	clients     []int         // one measurement each
	connections []int         // gRPC connections that etcd's clients share, one measurement each
	valueBytes  int
	spread      bool // clients use all nodes in turn, otherwise only the leader
	trace       bool // the reference nodes write a protocol trace
	dir         string
	etcd        string // path of the program; empty: build it
	raftnode    string // path of the program; empty: build it

	groups     int    // of Raft; 0: compare one with etcd
	idleGroups int    // on the nodes whose idle use is measured, if groups is set
	dragonboat string // path of the program; empty: build it
}

// The limits of the reference node.
const (
	maxValueBytes = 64 << 10
	maxGroups     = 10_000
)

// parse parses the command line. It prints errors to out.
func parse(args []string, out io.Writer) (options, error) {
	var o options
	flags := flag.NewFlagSet("nodes", flag.ContinueOnError)
	flags.SetOutput(out)
	quick := flags.Bool("quick", false, "short measurements for a quick look; other flags take precedence")
	flags.IntVar(&o.rounds, "rounds", 5, "`number` of rounds; each measures everything once")
	flags.DurationVar(&o.window, "window", 2500*time.Millisecond, "`duration` of one measurement")
	flags.DurationVar(&o.warmup, "warmup", 400*time.Millisecond, "`duration` of the warm-up before each measurement")
	flags.DurationVar(&o.idle, "idle", 8*time.Second,
		"`duration` for which new nodes idle before their memory is measured")
	clients := flags.String("clients", "1,16,64,256",
		"`numbers` of clients; each sends its next put when the previous one is answered")
	connections := flags.String("etcd-connections", "1,8",
		"`numbers` of gRPC connections that etcd's clients share; the fastest variant is compared")
	flags.IntVar(&o.valueBytes, "value-bytes", 16, "`size` of a value")
	to := flags.String("to", "leader", "target of the clients: `leader or all` nodes in turn")
	flags.BoolVar(&o.trace, "trace", false, "let the reference nodes write a protocol trace")
	flags.StringVar(&o.dir, "dir", os.TempDir(), "`directory` for temporary files, on the disk to measure")
	flags.StringVar(&o.etcd, "etcd", "", "etcd `program`; empty: build the version in go.mod")
	flags.StringVar(&o.raftnode, "raftnode", "", "raftnode `program`; empty: build it from this source tree")
	flags.IntVar(&o.groups, "groups", 0,
		"instead of etcd, compare this `number` of Raft groups with dragonboat and with one group, in 3 rounds of 2s")
	flags.IntVar(&o.idleGroups, "idle-groups", 1000, "with -groups: `number` of groups on the idle nodes")
	flags.StringVar(&o.dragonboat, "dragonboat", "", "`program` of systems/dragonboat/node; empty: build it")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	o.shorten(flags, *quick)
	o.spread = *to == "all"
	err := func() (err error) {
		if flags.NArg() > 0 {
			return fmt.Errorf("unexpected argument %q", flags.Arg(0))
		}
		if *to != "all" && *to != "leader" {
			return fmt.Errorf("-to %q: want leader or all", *to)
		}
		if o.clients, err = numbers(*clients, 4096); err != nil {
			return fmt.Errorf("-clients: %w", err)
		}
		if o.connections, err = numbers(*connections, 256); err != nil {
			return fmt.Errorf("-etcd-connections: %w", err)
		}
		return o.validate()
	}()
	if err != nil {
		fmt.Fprintf(out, "nodes: %v\nnodes -help lists all flags\n", err)
	}
	return o, err
}

// shorten reduces the settings that the command line does not set.
func (o *options) shorten(flags *flag.FlagSet, quick bool) {
	fixed := map[string]bool{}
	flags.Visit(func(f *flag.Flag) { fixed[f.Name] = true })
	if !fixed["rounds"] && (quick || o.groups > 0) {
		o.rounds = 3
	}
	if !fixed["window"] && o.groups > 0 {
		o.window = 2 * time.Second
	}
	if !quick {
		return
	}
	if !fixed["window"] {
		o.window = 500 * time.Millisecond
	}
	if !fixed["warmup"] {
		o.warmup = 150 * time.Millisecond
	}
	if !fixed["idle"] {
		o.idle = 2 * time.Second
	}
}

func (o *options) validate() error {
	switch {
	case o.rounds < 1 || o.rounds > 100:
		return fmt.Errorf("-rounds %d: want 1 to 100", o.rounds)
	case o.window < 100*time.Millisecond || o.window > time.Minute:
		return fmt.Errorf("-window %s: want 100ms to 1m", o.window)
	case o.warmup < 0 || o.warmup > time.Minute:
		return fmt.Errorf("-warmup %s: want 0s to 1m", o.warmup)
	case o.idle < 0 || o.idle > 5*time.Minute:
		return fmt.Errorf("-idle %s: want 0s to 5m", o.idle)
	case o.groups < 0 || o.groups == 1 || o.groups > maxGroups:
		return fmt.Errorf("-groups %d: want 2 to %d", o.groups, maxGroups)
	case o.idleGroups <= nodes || o.idleGroups > maxGroups:
		return fmt.Errorf("-idle-groups %d: want %d to %d", o.idleGroups, nodes+1, maxGroups)
	case o.valueBytes < 1 || o.valueBytes > maxValueBytes:
		return fmt.Errorf("-value-bytes %d: want 1 to %d, the limit of the reference node", o.valueBytes, maxValueBytes)
	}
	return nil
}

// numbers parses a list such as 1,16,64, without duplicates and with numbers from 1 to most.
func numbers(list string, most int) ([]int, error) {
	var all []int
	for item := range strings.SplitSeq(list, ",") {
		n, err := strconv.Atoi(strings.TrimSpace(item))
		if err != nil || n < 1 || n > most {
			return nil, fmt.Errorf("%q: want numbers from 1 to %d, such as 1,8", item, most)
		}
		if slices.Contains(all, n) {
			return nil, errors.New(strconv.Itoa(n) + " is listed twice")
		}
		all = append(all, n)
	}
	return all, nil
}
