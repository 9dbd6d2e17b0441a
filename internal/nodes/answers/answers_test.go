package answers

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"
)

func TestAnAnswerIsReadWholeOrNotAtAll(t *testing.T) {
	for size, want := range map[int]error{0: nil, MaxBytes: nil, MaxBytes + 1: ErrTooLong, 3 * MaxBytes: ErrTooLong} {
		data, err := io.ReadAll(NewReader(iotest.DataErrReader(strings.NewReader(strings.Repeat("1", size)))))
		if !errors.Is(err, want) || len(data) != min(size, MaxBytes) {
			t.Errorf("%d bytes: read %d, %v", size, len(data), err)
		}
	}
}

func TestAShortenedTextKeepsBothEndsAndSaysSo(t *testing.T) {
	if fits := strings.Repeat("x", MaxErrorBytes); Shorten(fits) != fits {
		t.Error("a text within the limit was changed")
	}
	got := Shorten("read: " + strings.Repeat("€", MaxBytes) + ": out of range")
	if len(got) > MaxErrorBytes || !utf8.ValidString(got) || !strings.HasPrefix(got, "read: ") ||
		!strings.HasSuffix(got, ": out of range") || !strings.Contains(got, "bytes cut") {
		t.Errorf("%d bytes: %s", len(got), got)
	}
}
