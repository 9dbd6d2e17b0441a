package historyfile

// This file writes files for other tools: a history in their formats, and the orders that prove it linearizable.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/histories/jepsen"
	"github.com/capsize-raft/capsize/internal/histories/porcupinejson"
)

// ExportOrders writes a linearization of each key as a line of JSON to a new file.
func ExportOrders(ctx context.Context, orderers []checkers.Orderer, run *checkers.Run, to string) (err error) {
	file, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return fmt.Errorf("write orders: %w", err)
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	lines := json.NewEncoder(file)
	recorded := histories.Recorded(run.History)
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

// Export writes a history.jsonl to a new file: as Porcupine's events if its name ends in .json, otherwise in Jepsen's
// format. If the name ends in a slash, it is a new directory with a file for each key.
func Export(from, to string) error {
	history, err := histories.ReadFile(from)
	if err != nil {
		return fmt.Errorf("export the history: %w", err)
	}
	if !strings.HasSuffix(to, "/") {
		return exportTo(to, from, history.Events)
	}
	if err := os.Mkdir(to, 0o755); err != nil {
		return fmt.Errorf("export %s: %w", from, err)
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
		if err := exportTo(filepath.Join(to, name+".edn"), from, events); err != nil {
			return err
		}
	}
	return nil
}

func exportTo(to, from string, events []histories.Event) error {
	file, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return fmt.Errorf("export %s: %w", from, err)
	}
	write := jepsen.Write
	if filepath.Ext(to) == ".json" {
		write = porcupinejson.Write
	}
	err = write(file, events)
	closeErr := file.Close()
	if err := errors.Join(err, closeErr); err != nil {
		return fmt.Errorf("export %s: %w", from, err)
	}
	return nil
}
