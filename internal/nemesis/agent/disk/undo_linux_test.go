package disk

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestASparseFileIsReadWhole(t *testing.T) {
	const size = 4 << 20
	for _, written := range [][]int64{nil, {100}, {100, 3 << 20}, {size - 4}} {
		file, err := os.Create(filepath.Join(t.TempDir(), "log"))
		if err != nil {
			t.Fatal(err)
		}
		want := make([]byte, size)
		for _, at := range written {
			_, failed := file.WriteAt([]byte("data"), at)
			err = errors.Join(err, failed)
			copy(want[at:], "data")
		}
		err = errors.Join(err, file.Truncate(size))
		got, failed := readSparse(int(file.Fd()), 10, size-10)
		if err := errors.Join(err, failed, file.Close()); err != nil || !bytes.Equal(got, want[10:]) {
			t.Errorf("with data at %v: other bytes, or %v", written, err)
		}
	}
}
