package compression

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// A file is read back from each format, and no file makes a reader panic.
func FuzzNewReader(f *testing.F) {
	for _, seed := range []string{"", "text", "\x1f\x8b\x08", "\x28\xb5\x2f\xfd\x00"} {
		f.Add([]byte(seed))
	}
	packer, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithZeroFrames(true))
	if err != nil {
		f.Fatal(err)
	}
	read := func(file []byte) ([]byte, error) {
		content, err := Of(file).NewReader(bytes.NewReader(file), zstd.WithDecoderMaxWindow(8<<20))
		if err != nil {
			return nil, err
		}
		data, err := io.ReadAll(io.LimitReader(content, 16<<20))
		return data, errors.Join(err, content.Close())
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if got, err := read(data); Of(data) == None && (err != nil || !bytes.Equal(got, data)) {
			t.Errorf("a plain file has %q, %v", got, err)
		}
		var zipped bytes.Buffer
		zipper := gzip.NewWriter(&zipped)
		if _, err := zipper.Write(data); errors.Join(err, zipper.Close()) != nil {
			t.Fatal("gzip failed")
		}
		for name, file := range map[string][]byte{
			"gzip": zipped.Bytes(), "zstd": packer.EncodeAll(data, nil),
			"zstd after a skippable frame": packer.EncodeAll(data, []byte("\x50\x2a\x4d\x18\x00\x00\x00\x00")),
		} {
			if got, err := read(file); err != nil || !bytes.Equal(got, data) {
				t.Errorf("%s: %q, %v", name, got, err)
			}
		}
	})
}
