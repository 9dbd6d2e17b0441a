package payload

import (
	"strconv"
	"testing"
)

func TestValuesKeepTheirIntegersAndDamageIsDetected(t *testing.T) {
	const size = 1 << 20
	ctx, longest, shortest := WithSize(t.Context(), size), 0, size
	for value := int64(1); value <= 40; value++ {
		text := Encode(ctx, value)
		longest, shortest = max(longest, len(text)), min(shortest, len(text))
		if got, err := Decode(text); got != value || err != nil || text != Encode(ctx, value) {
			t.Errorf("%d is read as %d, %v", value, got, err)
		}
		for _, damaged := range []string{text[:len(text)-1], text + "a", text[:len(text)/2] + "?" + text[len(text)/2+1:]} {
			if got, err := Decode(damaged); got != -value || err != nil {
				t.Errorf("%d is read as %d, %v after damage", value, got, err)
			}
		}
	}
	if longest > size || longest < size*3/4 || shortest > size/100 {
		t.Errorf("sizes from %d to %d", shortest, longest)
	}
	if text := Encode(t.Context(), 17); text != "17" {
		t.Errorf("without a size: %q", text)
	}
}

func FuzzDecode(f *testing.F) {
	for _, text := range []string{"17", "-3", "", "x", "1_000", "1_9_abcde", "1__"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Decode(text)
		if want, notPlain := strconv.ParseInt(text, 10, 64); notPlain == nil && (got != want || err != nil) {
			t.Errorf("%q is read as %d, %v", text, got, err)
		}
	})
}
