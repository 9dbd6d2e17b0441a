package files

import (
	"bufio"
	"errors"
	"io"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestLinesAreThoseOfABufferAsLargeAsTheLimit(t *testing.T) {
	const limit = 4 * lineBufferSize
	lengths := rapid.SampledFrom([]int{
		0, 1, lineBufferSize - 1, lineBufferSize, 2*lineBufferSize + 1, limit - 1, limit, 2*limit + 1,
	})
	rapid.Check(t, func(t *rapid.T) {
		var lines []string
		for _, length := range rapid.SliceOfN(lengths, 0, 4).Draw(t, "lengths") {
			lines = append(lines, strings.Repeat("x", length))
		}
		text := strings.Join(lines, "\n")
		r := NewLineReader(strings.NewReader(text), limit)
		large := bufio.NewReaderSize(strings.NewReader(text), limit)
		for {
			got, err := r.Next()
			want, wantErr := large.ReadSlice('\n')
			if string(got) != string(want) || !errors.Is(err, wantErr) {
				t.Fatalf("got %d bytes and %v, want %d and %v", len(got), err, len(want), wantErr)
			}
			if errors.Is(err, io.EOF) {
				return
			}
		}
	})
}
