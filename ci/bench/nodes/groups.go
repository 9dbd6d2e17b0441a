package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// compareGroups measures the reference node with many Raft groups, and writes the report. The clients of many groups
// use all nodes in turn, without knowing the leaders.
func compareGroups(ctx context.Context, r report, dir string, out, progress io.Writer) (err error) {
	o := r.options
	if r.idle, err = measureIdleGroups(ctx, o, filepath.Join(dir, "idle")); err != nil {
		return err
	}
	clusters, stop, err := startClusters(ctx, dir,
		raftnode{program: o.raftnode, trace: o.trace, groups: o.groups}, raftnode{program: o.raftnode, trace: o.trace},
		dragonboat{o.dragonboat, o.groups, 1}, dragonboat{o.dragonboat, o.groups, 16})
	defer stop()
	if err != nil {
		return err
	}
	all := func(i int) series { return series{variant: variant{cluster: clusters[i], spread: true}} }
	for _, clients := range o.clients {
		r.results = append(r.results, result{
			clients: clients, ours: all(0), theirs: []series{all(1), {variant: variant{cluster: clusters[1]}}, all(2), all(3)},
		})
	}
	if err := measureRounds(ctx, o, r.results, progress); err != nil {
		return err
	}
	r.load = loadAverage()
	var b strings.Builder
	r.writeGroups(&b)
	r.writeNumbers(&b)
	r.writeIdleGroups(&b)
	_, err = io.WriteString(out, b.String())
	return err
}

// measureIdleGroups measures idle reference nodes with one group, with one for each node to lead, and with many.
func measureIdleGroups(ctx context.Context, o options, dir string) ([]idleUse, error) {
	clusters, stop, err := startClusters(ctx, dir, raftnode{program: o.raftnode, ownTick: true, groups: 1},
		raftnode{program: o.raftnode, ownTick: true, groups: nodes},
		raftnode{program: o.raftnode, ownTick: true, groups: o.idleGroups})
	defer stop()
	if err == nil {
		err = waitUntil(ctx, time.Now().Add(time.Second)) // until the groups sleep
	}
	if err != nil {
		return nil, err
	}
	begin := time.Now()
	before, err := packetsSent(ctx, clusters)
	if err != nil {
		return nil, err
	}
	idle, err := measureIdle(ctx, clusters, o.idle)
	if err != nil {
		return nil, err
	}
	after, err := packetsSent(ctx, clusters)
	for i := range after {
		idle[i].packets = (after[i] - before[i]) / time.Since(begin).Seconds() / nodes
	}
	return idle, err
}

// packetsSent returns how many frames the reference nodes of each cluster have sent to their peers.
func packetsSent(ctx context.Context, clusters []*cluster) ([]float64, error) {
	sums := make([]float64, len(clusters))
	for i, c := range clusters {
		for _, m := range c.members {
			metrics, err := get(ctx, "http://"+m.client+"/metrics")
			if err != nil {
				return nil, err
			}
			_, rest, _ := strings.Cut(string(metrics), "\nraftnode_peer_messages_sent_total ")
			value, _, _ := strings.Cut(rest, "\n")
			sent, err := strconv.ParseFloat(value, 64)
			if err != nil {
				return nil, fmt.Errorf("packets of %s: %w", m.name, err)
			}
			sums[i] += sent
		}
	}
	return sums, nil
}

// writeGroups writes the ratios of results whose series are in the order of compareGroups.
func (r report) writeGroups(b *strings.Builder) {
	fmt.Fprintf(b, "raftnode with %d groups: three local processes each, fsync, values of %d bytes\n",
		r.options.groups, r.options.valueBytes)
	r.writeConditions(b)
	table := newTable(b)
	fmt.Fprintln(table, "clients\tthroughput ÷ the faster dragonboat's\t÷ one group's, all nodes\t÷ one group's")
	for _, all := range r.results {
		fmt.Fprintf(table, "%d", all.clients)
		for _, theirs := range [][]series{all.theirs[2:], all.theirs[:1], all.theirs[1:2]} {
			fmt.Fprintf(table, "\t%s", result{ours: all.ours, theirs: theirs}.compare().throughput.format("%.2f"))
		}
		fmt.Fprintln(table)
	}
	flush(table)
}

func (r report) writeIdleGroups(b *strings.Builder) {
	r.writeIdle(b)
	one, few, many := r.idle[0], r.idle[1], r.idle[2]
	fmt.Fprintf(b, "each further group takes %.1f KiB\n",
		(float64(many.memory.residentBytes)-float64(one.memory.residentBytes))/1024/float64(r.options.idleGroups-1))
	fmt.Fprintf(b, "packets a second from a node: %.0f with %d groups, %.0f with %d, and %.0f with one\n",
		many.packets, r.options.idleGroups, few.packets, nodes, one.packets)
}
