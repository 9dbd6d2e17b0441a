package harness

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/histories/files"
	"github.com/capsize-raft/capsize/histories/jepsen"
	"github.com/capsize-raft/capsize/histories/porcupinejson"
	"github.com/capsize-raft/capsize/internal/verdict"
)

// WriteOrders writes a linearization of each key as a line of JSON: see [checkers.Order]. The history is that
// of a run directory or a file. The file to must not exist.
func WriteOrders(ctx context.Context, path, workload, to string) (err error) {
	return FileOptions{Workload: workload}.WriteOrders(ctx, path, to)
}

// WriteOrders does the same for a history about which more is known.
func (o FileOptions) WriteOrders(ctx context.Context, path, to string) (err error) {
	all, run, err := loadEvidence(path, o)
	if err != nil {
		return err
	}
	var orderers []checkers.Orderer
	for _, checker := range all {
		if orderer, ok := checker.(checkers.Orderer); ok {
			orderers = append(orderers, orderer)
		}
	}
	if len(orderers) == 0 {
		return InvalidValue("--orders", to, "a workload with a linearizability checker")
	}
	file, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return fmt.Errorf("write orders: %w", err)
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	lines, recorded := json.NewEncoder(file), histories.Recorded(run.History)
	write := func(o checkers.Order) error {
		var invoked []int // in the file: without the writes of initial values
		for _, event := range o.Invoked {
			if at := recorded[event]; at >= 0 {
				invoked = append(invoked, at)
			}
		}
		o.Invoked = invoked
		return lines.Encode(o)
	}
	for _, orderer := range orderers {
		if err := orderer.Orders(ctx, run, write); err != nil {
			return fmt.Errorf("write orders: %w", err)
		}
	}
	return nil
}

// loadEvidence returns the checkers for a run directory or a history file, and their input.
func loadEvidence(path string, options FileOptions) ([]checkers.Checker, *checkers.Run, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() && !files.IsStore(path) {
		run, err := loadRun(Directory(path))
		if err != nil {
			return nil, nil, err
		}
		all := verdict.Checkers(run.Run, run.options)
		return all, &checkers.Run{Nodes: run.Facts.Nodes, History: run.History.Events}, nil
	}
	h, err := openHistory(path, options, math.MaxInt64)
	if err != nil {
		return nil, nil, err
	}
	return h.checkers(), &checkers.Run{History: h.events}, nil
}

// Export writes the history of a run to a new file: as Porcupine's events if its name ends in .json, otherwise
// in Jepsen's format. If the name ends in a slash, it is a new directory with a file for each key: Jepsen's checkers
// know keys only within a test, not in a file.
func Export(dir Directory, to string) (err error) {
	history, err := histories.ReadFile(dir.History())
	if err != nil {
		return err
	}
	if !strings.HasSuffix(to, "/") {
		return exportTo(to, dir, history.Events)
	}
	if err := os.Mkdir(to, 0o755); err != nil {
		return fmt.Errorf("export %s: %w", dir.History(), err)
	}
	byKey := make(map[string][]histories.Event)
	for _, e := range history.Events {
		if key := e.Key; e.Process >= 0 {
			e.Key = ""
			byKey[key] = append(byKey[key], e)
		}
	}
	for key, events := range byKey {
		name := url.PathEscape(cmp.Or(key, "history")) // a key may have slashes
		if err := exportTo(filepath.Join(to, name+".edn"), dir, events); err != nil {
			return err
		}
	}
	return nil
}

func exportTo(to string, dir Directory, events []histories.Event) error {
	file, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return fmt.Errorf("export %s: %w", dir.History(), err)
	}
	write := jepsen.Write
	if filepath.Ext(to) == ".json" {
		write = porcupinejson.Write
	}
	return errors.Join(write(file, events), file.Close())
}
