// Package raftnode is the program that runs a node of the reference key-value store.
package raftnode

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/raftnode/server"
)

// Main runs a node and returns its exit status.
func Main(args []string) int {
	config, err := parse(args, os.Stderr)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	if err != nil {
		return 64 // parse has printed the reason
	}
	if err := run(config); err != nil {
		fmt.Fprintf(os.Stderr, "raftnode %s: %v\n", config.Name, err)
		return 1
	}
	return 0
}

// CheckFlags returns an error for flags that a node would reject, or that set what its user sets for each node.
func CheckFlags(flags []string) error {
	needed := []string{
		"--name=n1", "--peers=n1=127.0.0.1:1", "--listen-peer=127.0.0.1:1", "--listen-client=127.0.0.1:2", "--data=data",
		"--trace=trace",
	}
	c, err := parse(append(needed, flags...), io.Discard)
	if errors.Is(err, flag.ErrHelp) {
		return errors.New("--help starts no node")
	}
	if err != nil {
		return err
	}
	own := c.Name != "n1" || len(c.Peers) != 1 || c.Peers[0].Address != "127.0.0.1:1" || c.Join != "" || c.Dial != nil ||
		c.ListenPeer != "127.0.0.1:1" || c.ListenClient != "127.0.0.1:2" || c.DataDir != "data" || c.TraceFile != "trace"
	if own {
		return errors.New("names, addresses, data directory and trace are different for each node")
	}
	if c.Groups > 1 {
		return errors.New("the checker must know the number of groups: use its own flag --groups")
	}
	return nil
}

// parse parses the command line, and prints an error for the user.
func parse(args []string, out io.Writer) (server.Config, error) {
	var c server.Config
	flags := flag.NewFlagSet("raftnode", flag.ContinueOnError)
	flags.SetOutput(out)
	flags.StringVar(&c.Name, "name", "", "this node's `name`")
	peers := flags.String("peers", "",
		"all members of a new cluster, including this node, as the same list for each: n1=`host:port`,n2=host:port")
	flags.StringVar(&c.Join, "join", "",
		"instead of --peers, the client address `host:port` of a member of an existing cluster, or several, separated by "+
			"commas; the node waits until it has been added")
	dial := flags.String("dial", "",
		"addresses for connections to members, instead of those that the members announce: n2=`host:port`")
	flags.StringVar(&c.ListenPeer, "listen-peer", "", "`host:port` to listen on for peers")
	flags.StringVar(&c.ListenClient, "listen-client", "", "`host:port` to listen on for clients")
	flags.StringVar(&c.DataDir, "data", "", "`directory` for the log and the snapshots; created if missing")
	flags.StringVar(&c.TraceFile, "trace", "",
		"`file` for a trace of protocol events, compressed with zstd if its name ends in .zst; empty: no trace")
	flags.IntVar(&c.Groups, "groups", 1,
		"`number` of Raft groups, over which the keys are spread; the same on all members, and it cannot change later")
	flags.DurationVar(&c.Tick, "tick", 25*time.Millisecond, "length of a tick")
	flags.IntVar(&c.ElectionTicks, "election-ticks", 20,
		"minimum `number` of ticks without a leader before an election; the actual number is random, up to twice as high")
	flags.IntVar(&c.HeartbeatTicks, "heartbeat-ticks", 2, "`number` of ticks between heartbeats")
	flags.Uint64Var(&c.SnapshotEntries, "snapshot-entries", 0,
		"`number` of log entries after which a snapshot is taken; 0: 100000")
	flags.Uint64Var(&c.SnapshotBytes, "snapshot-bytes", 0,
		"`bytes` of log entries after which a snapshot is taken; 0: 64 MiB")
	flags.Uint64Var(&c.KeepEntries, "keep-entries", 0,
		"`number` of log entries before a snapshot that are kept in the log; 0: 10000")
	flags.Int64Var(&c.SnapshotRate, "snapshot-rate", 0, "limit for sending a snapshot, in `bytes` per second; 0: no limit")
	var limits replica.Limits
	flags.Uint64Var(&c.MessageBytes, "message-bytes", 0, "`bytes` of log entries in a message; 0: 256 KiB")
	flags.IntVar(&limits.InflightMessages, "inflight-messages", 0,
		"`number` of appends on their way to a follower; 0: 1024")
	flags.Uint64Var(&limits.UncommittedBytes, "uncommitted-bytes", 0,
		"`bytes` of uncommitted log entries above which a leader rejects writes; 0: 16 MiB")
	flags.Uint64Var(&limits.ApplyBytes, "apply-bytes", 0, "`bytes` of log entries that are applied together; 0: 1 MiB")
	flags.IntVar(&limits.Sessions, "sessions", 0,
		"`number` of client sessions that are kept, the same on all members; 0: 131072, which is also the maximum")
	flags.Uint64Var(&c.Seed, "seed", 0, "`seed` for the random election timeouts")
	flags.StringVar(&c.Cluster, "cluster-id", "capsize",
		"`id` of the cluster, the same for all members; data and peers of other clusters are rejected")
	if err := flags.Parse(args); err != nil {
		return c, err
	}
	c.Limits = limits
	c.Logf = log.New(os.Stderr, "", log.LstdFlags|log.Lmicroseconds).Printf
	err := func() (err error) {
		if flags.NArg() > 0 {
			return fmt.Errorf("unexpected argument %q", flags.Arg(0))
		}
		if c.Peers, err = server.ParsePeers(*peers); err != nil {
			return err
		}
		if c.Dial, err = server.ParsePeers(*dial); err != nil {
			return err
		}
		return c.Validate()
	}()
	if err != nil {
		fmt.Fprintf(out, "raftnode: %v\nraftnode --help lists all flags\n", err)
	}
	return c, err
}

// ballastBytes are allocated and never used, which sets a minimum for the heap size at which the
// next garbage collection starts. Otherwise a busy node with little data would collect several
// times a second, and its slowest requests would take longer. The memory is never written to, so it
// only uses address space. Go has no setting for that: a higher GC percentage would also apply to a
// large store, and with a memory limit instead the collector would run continuously once the store
// exceeds it. If GOGC is set, it alone decides.
const ballastBytes = 64 << 20

func run(config server.Config) error {
	if os.Getenv("GOGC") == "" {
		defer runtime.KeepAlive(make([]byte, ballastBytes))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal kills the process
	node, err := server.Start(ctx, config)
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil // interrupted while it waited to join
	}
	if err != nil {
		return err
	}
	fmt.Printf("raftnode %s %s\n", config.Name, node.Describe())
	return node.Run(ctx)
}
