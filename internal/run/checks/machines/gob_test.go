package machines

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/gob"
	"encoding/json"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
)

func gobSample(t testing.TB) []byte {
	t.Helper()
	type item struct {
		Sizes [2]int
		When  time.Time
		Any   any
		Next  *item
	}
	var data bytes.Buffer
	encoder := gob.NewEncoder(&data)
	items := map[uint]item{300: {[2]int{-1, 1 << 40}, time.Unix(1, 5), 1.5, &item{Any: true}}}
	if err := errors.Join(encoder.Encode(items), encoder.Encode([][]byte{{'a'}, {0xff}})); err != nil {
		t.Fatal(err)
	}
	return data.Bytes()
}

func TestGobIsDecodedWithoutItsTypes(t *testing.T) {
	data := gobSample(t)
	document, _ := decodeGob(data)
	const want = `[{"300":{"Any":"1.5","Next":{"Any":true,"Sizes":[0,0]},"Sizes":[-1,1099511627776],` +
		`"When":"1970-01-01T00:00:01.000000005Z"}},["a","ff"]]`
	if got, _ := json.Marshal(document); string(got) != want {
		t.Errorf("%s, want %s", got, want)
	}
	if _, isGob := decodeGob(data[:len(data)-1]); isGob {
		t.Error("a stream without its end was decoded")
	}
}

func TestACompressedSnapshotHasTheSameContent(t *testing.T) {
	var written buffer
	encoder, err := zstd.NewWriter(&written)
	if err != nil {
		t.Fatal(err)
	}
	for _, to := range []io.WriteCloser{gzip.NewWriter(&written), zlib.NewWriter(&written), encoder} {
		written = buffer{}
		_, err := io.WriteString(to, "state")
		if err := errors.Join(err, to.Close()); err != nil || string(written.content()) != "state" {
			t.Errorf("%T: %q, %v", to, written.content(), err)
		}
	}
}

func FuzzSnapshots(f *testing.F) {
	f.Add(gobSample(f), []byte(`[{"300":[1,2]},["ff","a"]]`))
	f.Fuzz(func(t *testing.T, a, b []byte) {
		for _, d := range allDifferences(&content{data: a}, &content{data: b}) {
			if text := d.describe("here", "there"); len(text) > 2000 {
				t.Errorf("the description has %d bytes", len(text))
			}
			if !d.isOfBytes() {
				d.parts()
			}
		}
	})
}
