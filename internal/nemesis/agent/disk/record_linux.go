package disk

import (
	"fmt"
	"os"
	"sync"
	"time"
)

// fsyncRecord writes the file of [Options].Fsyncs. The zero value records nothing.
type fsyncRecord struct {
	mu   sync.Mutex
	file *os.File // open until the process exits; nil after an error
}

func (r *fsyncRecord) open(path string) (err error) {
	if path != "" {
		r.file, err = os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	}
	return err
}

// add records an fsync that has just succeeded. After an error it records nothing more: a gap would accuse a correct
// node.
func (r *fsyncRecord) add(began time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.file == nil {
		return
	}
	if _, err := fmt.Fprintln(r.file, began.UnixNano(), time.Now().UnixNano()); err != nil {
		_ = r.file.Close() // the record ends here in any case
		r.file = nil
	}
}
