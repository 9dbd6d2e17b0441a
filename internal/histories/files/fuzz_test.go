package files

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/klauspost/compress/zstd"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/compression"
)

// No file makes Scan panic, and a text has the same events however it is compressed or encoded.
func FuzzScan(f *testing.F) {
	const edn = "{:type :invoke, :f :write, :value 1, :process 0}\n{:type :ok, :f :write, :value 1, :process 0}\n"
	packer, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	if err != nil {
		f.Fatal(err)
	}
	for _, seed := range []string{
		edn, string(packer.EncodeAll([]byte(edn), nil)), "\x1f\x8b\x08", "\xff\xfe{\x00}\x00",
		`[{"type":"invoke","f":"read","value":null,"process":0}]`,
		"INFO  jepsen.util - 0\t:invoke\t:read\tnil\r\n",
	} {
		f.Add([]byte(seed))
	}
	path, zipper := filepath.Join(f.TempDir(), "history"), gzip.NewWriter(nil)
	f.Fuzz(func(t *testing.T, data []byte) {
		scan := func(data []byte) (events string, err error) {
			if err := os.WriteFile(path, data, 0o600); err != nil {
				t.Fatal(err)
			}
			var lines []byte
			_, err = new(Reader).Scan(path, func(e *histories.Event) error {
				lines = e.AppendJSON(lines)
				return nil
			})
			return string(lines), err
		}
		want, wantErr := scan(data)
		if len(data) == 0 || !utf8.Valid(data) || strings.ContainsAny(string(data), "\x00\ufeff\ufffd") ||
			compression.Of(data) != compression.None {
			return // it is compressed or encoded already
		}
		var zipped bytes.Buffer
		zipper.Reset(&zipped)
		if _, err := zipper.Write(data); errors.Join(err, zipper.Close()) != nil {
			t.Fatal("gzip failed")
		}
		units := utf16.Encode([]rune("\ufeff" + string(data)))
		little, _ := binary.Append(nil, binary.LittleEndian, units)
		big, _ := binary.Append(nil, binary.BigEndian, units)
		for form, encoded := range map[string][]byte{
			"gzip": zipped.Bytes(), "zstd": packer.EncodeAll(data, nil), "UTF-16LE": little, "UTF-16BE": big,
			"UTF-8 with a byte order mark": append([]byte("\ufeff"), data...),
		} {
			if got, err := scan(encoded); (err == nil) != (wantErr == nil) || err == nil && got != want {
				t.Errorf("as %s the file has %s, %v; want %s, %v", form, got, err, want, wantErr)
			}
		}
	})
}
