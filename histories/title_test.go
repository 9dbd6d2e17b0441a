package histories

import "testing"

func TestAMissedFaultIsDescribedOnce(t *testing.T) {
	const want = "did not take effect: n2 used no CPU"
	for _, reason := range []string{"n2 used no CPU", want} {
		if got := MissedText(reason); got != want {
			t.Errorf("%q: %q, want %q", reason, got, want)
		}
	}
}
