package sizes

import (
	"testing"
)

func TestBytesReadBackAsTheyAreWritten(t *testing.T) {
	for text, want := range map[string]Bytes{"512MiB": 512 << 20, "2GiB": 2 << 30, "3 KiB": 3 << 10, "7B": 7, "0B": 0, "1.5GiB": 1536 << 20, "2g": 2 << 30} {
		var b Bytes
		if err := b.UnmarshalText([]byte(text)); err != nil || b != want {
			t.Errorf("%q: %d, %v", text, b, err)
		}
		var again Bytes
		if err := again.UnmarshalText([]byte(want.String())); err != nil || again != want {
			t.Errorf("%s: %d, %v", want, again, err)
		}
	}
	for _, text := range []string{"", "lots", "12", "12 ", "1.5", "-1GiB", "5 apples", "9999999999GiB"} {
		if err := new(Bytes).UnmarshalText([]byte(text)); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func FuzzBytes(f *testing.F) {
	for _, text := range []string{"512MiB", "1.5 gb", "0B", "1e3k", "2", "NaN b"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var first, again Bytes
		if first.UnmarshalText([]byte(text)) != nil {
			return
		}
		if err := again.UnmarshalText([]byte(first.String())); err != nil || again != first {
			t.Errorf("%q is %s, which is read as %d: %v", text, first, again, err)
		}
	})
}
