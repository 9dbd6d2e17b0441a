// Command nodes compares the reference node with etcd: three local processes each, with fsync on the same
// disk, and the same puts from the same number of clients. The measurements alternate within one run, so that
// other load on the machine affects both systems alike.
//
//	go -C ci/bench/nodes run .          # under four minutes
//	go -C ci/bench/nodes run . -quick   # a quick look, under 40 seconds
//	go -C ci/bench/nodes run . -groups 64   # many Raft groups instead of etcd, about three minutes
//
// The first run also builds etcd, which takes a minute.
//
// The output has throughput, p50 and p99 of both systems, the CPU time of servers and clients per put, and
// the ratios between the systems. A ratio compares two measurements of the same round, seconds apart, and the
// result is the median over the rounds: absolute numbers from a shared machine mean little.
//
// The program has no targets, so it never fails because of slow results. It needs Linux, since it reads
// /proc.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"
)

func main() {
	// The kernel kills the servers when the thread that started them ends (see start). The main thread ends
	// with the program.
	runtime.LockOSThread()
	o, err := parse(os.Args[1:], os.Stderr)
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		os.Exit(64) // parse has printed the error
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err = run(ctx, o, os.Stdout, os.Stderr)
	if ctx.Err() != nil {
		err = context.Cause(ctx) // instead of all errors that follow from it
	}
	stop()
	if err != nil {
		fmt.Fprintf(os.Stderr, "bench: %v\n", err)
		os.Exit(1)
	}
}

// limit bounds a whole run, including the builds.
const limit = 10 * time.Minute

// run runs the benchmark and writes the result to out, and messages about its progress to progress.
func run(ctx context.Context, o options, out, progress io.Writer) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("not done after %s", limit))
	defer cancel()
	dir, err := os.MkdirTemp(o.dir, "capsize-bench-")
	if err != nil {
		return fmt.Errorf("create a directory for the nodes: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	sync, err := measureSync(dir)
	if err != nil {
		return err
	}
	if err := build(ctx, &o, dir, progress); err != nil {
		return err
	}

	if o.groups > 0 {
		return compareGroups(ctx, report{options: o, sync: sync}, dir, out, progress)
	}
	clusters, stop, err := startClusters(ctx, dir, etcd{o.etcd}, raftnode{program: o.raftnode, trace: o.trace})
	defer stop()
	if err != nil {
		return err
	}
	idle, err := measureIdle(ctx, clusters, o.idle)
	if err != nil {
		return err
	}
	results, err := measureLoad(ctx, o, clusters[0], clusters[1], progress)
	if err != nil {
		return err
	}
	version, err := exec.CommandContext(ctx, o.etcd, "--version").Output()
	if err != nil {
		return fmt.Errorf("get the version of etcd: %w", err)
	}
	name, _, _ := strings.Cut(string(version), "\n")
	return writeReport(out, report{
		options: o, etcd: strings.TrimSpace(strings.TrimPrefix(name, "etcd Version:")),
		sync: sync, load: loadAverage(), idle: idle, results: results,
	})
}

// startClusters starts a cluster of each system. The caller must call stop, also after an error.
func startClusters(ctx context.Context, dir string, systems ...system) (clusters []*cluster, stop func(), err error) {
	stop = func() {
		for _, c := range clusters {
			c.stop()
		}
	}
	for _, s := range systems {
		c, err := startCluster(ctx, s, filepath.Join(dir, s.name()))
		if err != nil {
			return clusters, stop, err
		}
		clusters = append(clusters, c)
	}
	return clusters, stop, nil
}

// build builds the programs that the options do not name, in dir.
func build(ctx context.Context, o *options, dir string, progress io.Writer) error {
	mod, err := exec.CommandContext(ctx, "go", "env", "GOMOD").Output()
	if err != nil {
		return fmt.Errorf("find this module: %w", err)
	}
	here := filepath.Dir(strings.TrimSpace(string(mod)))
	root := filepath.Join(here, "../../..")
	for _, p := range []struct {
		path    *string
		name    string
		in, pkg string
		needed  bool
	}{
		{&o.etcd, "etcd", here, "go.etcd.io/etcd/server/v3", o.groups == 0},
		{&o.raftnode, "raftnode", root, "./cmd/raftnode", true},
		{&o.dragonboat, "dragonboat", filepath.Join(root, "systems/dragonboat/node"), ".", o.groups > 0},
	} {
		if *p.path != "" || !p.needed {
			continue
		}
		*p.path = filepath.Join(dir, p.name+".bin")
		fmt.Fprintf(progress, "building %s\n", p.name)
		compile := exec.CommandContext(ctx, "go", "build", "-o", *p.path, p.pkg)
		compile.Dir = p.in
		if text, err := compile.CombinedOutput(); err != nil {
			return fmt.Errorf("build %s in %s (run this with go -C ci/bench/nodes run .): %w\n%s", p.pkg, p.in, err, text)
		}
	}
	return nil
}
