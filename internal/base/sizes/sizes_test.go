package sizes

import (
	"strings"
	"testing"
)

func TestUnitsArePowersOf1024(t *testing.T) {
	for text, want := range map[string]int64{
		"4096": 4096, "010": 10, "+5B": 5, " 64  KiB": 64 << 10, "1kB": 1 << 10, "1.5g": 1536 << 20, "1024GiB": 1 << 40,
		"1099511627775": 1<<40 - 1,
	} {
		if n, err := Parse(text); n != want || err != nil {
			t.Errorf("%q: %d, %v, want %d", text, n, err, want)
		}
	}
	for _, text := range []string{"", "GiB", "-1", "1.5", "NaN b", "Inf k", "1e30k", "5 apples", "1,5GiB"} {
		if n, err := Parse(text); err == nil {
			t.Errorf("%q is %d", text, n)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{"64KiB", "1 MiB", "-1", "9223372036854775807", "GiB", "+5B"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		n, err := Parse(text)
		if err == nil && (n < 0 || n > maxBytes || !strings.ContainsAny(text, "0123456789")) {
			t.Fatalf("%q is %d", text, n)
		}
	})
}
