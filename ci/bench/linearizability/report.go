package main

import (
	"fmt"
	"os"
	"text/tabwriter"
	"time"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
)

// bench has the results.
type bench struct {
	dir      string // for histories
	rows     []row
	register *answer // result of porcupineOnRegister
}

// row is the result for one target, for Capsize and for Porcupine.
type row struct {
	what, ours, porcupine, ratio, target string
	met                                  bool
}

func (b *bench) add(r row) {
	fmt.Printf("   %s: %s; Porcupine %s; ratio %s; target %s: %s\n", r.what, r.ours, r.porcupine,
		r.ratio, r.target, benchmark.Status(r.met))
	b.rows = append(b.rows, r)
}

// report prints the table and reports whether all targets were met.
func (b *bench) report() bool {
	met := true
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	row := func(cells ...any) { _, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", cells...) } // Flush returns the error
	row("benchmark", "Capsize", "Porcupine", "ratio", "target", "")
	for _, r := range b.rows {
		row(r.what, r.ours, r.porcupine, r.ratio, r.target, benchmark.Status(r.met))
		met = met && r.met
	}
	if err := w.Flush(); err != nil {
		fmt.Fprintln(os.Stderr, "print the table:", err)
		return false
	}
	return met
}

const nothing = "–" // not supported by Porcupine

func took(d time.Duration) string {
	switch {
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.2f ms", d.Seconds()*1000)
	case d < time.Second:
		return fmt.Sprintf("%.0f ms", d.Seconds()*1000)
	}
	return fmt.Sprintf("%.2f s", d.Seconds())
}

func mib(bytes uint64) string { return fmt.Sprintf("%d MiB", bytes>>20) }

// porcupineResult describes a result of Porcupine.
func porcupineResult(a answer) string {
	if a.Unfinished != "" {
		return fmt.Sprintf("%d operations not finished in %s", a.Operations, a.Unfinished)
	}
	return fmt.Sprintf("%d operations %s in %s, %s", a.Operations, a.Verdict, took(a.Took), mib(a.Peak))
}

// faster returns how many times less time per operation Capsize needs. The ratio is a lower bound if
// Porcupine did not finish.
func faster(ours, porcupine answer) string {
	ratio := fmt.Sprintf("%.0f", porcupine.each()/ours.each())
	if porcupine.Unfinished != "" {
		return "> " + ratio
	}
	return ratio
}
