package historyfile

import (
	"context"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/operations"
	"github.com/capsize-raft/capsize/internal/checkers/statistics"
)

// digest collects what two checkers need while a history goes to its temporary file, so that neither of them has to
// read that file.
type digest struct {
	stream operations.Stream
	tally  statistics.Tally
	// txns is nil once the transactions have turned out to be invalid, or to need more than maxBytes. Their checker then
	// reads the file under its own limits.
	txns     *operations.TransactionLog
	maxBytes int64
}

// newDigest returns an empty digest for a limit of the memory in bytes, where 0 is no limit. The transactions may take
// a quarter of it, because they need three times their size while their arrays grow.
func newDigest(memory uint64) *digest {
	return &digest{txns: new(operations.TransactionLog), maxBytes: int64(memory / 4)}
}

func (d *digest) add(e *histories.Event) {
	if op := d.stream.Add(e); op != nil {
		d.addOperation(op)
	}
}

// end must follow the last event.
func (d *digest) end() { d.stream.End(d.addOperation) }

func (d *digest) addOperation(op *histories.Operation) {
	d.tally.Add(op)
	if d.txns == nil {
		return
	}
	d.txns.Add(op)
	if !d.txns.IsValid() || d.maxBytes > 0 && d.txns.Bytes() > d.maxBytes {
		d.txns = nil
	}
}

// fileCheck is the method of a [checkers.FileChecker].
type fileCheck func(ctx context.Context, run *checkers.Run, path string) (checkers.Result, error)

// fileCheckOf returns how a checker judges the temporary file, or nil if it does not.
func (h *History) fileCheckOf(c checkers.Checker) fileCheck {
	if h.path == "" {
		return nil
	}
	switch c := c.(type) {
	case *statistics.Stats:
		return func(context.Context, *checkers.Run, string) (checkers.Result, error) {
			return c.CheckTally(&h.digest.tally), nil
		}
	case *operations.Transactions:
		if h.digest.txns != nil {
			return func(ctx context.Context, run *checkers.Run, path string) (checkers.Result, error) {
				return c.CheckLog(ctx, run, h.digest.txns, path)
			}
		}
	}
	if reader, reads := c.(checkers.FileChecker); reads && (h.content.revised || !needsRevisions(c)) {
		return reader.CheckFile
	}
	return nil
}
