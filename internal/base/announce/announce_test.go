package announce

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestEachBuildIsAnnouncedOnce(t *testing.T) {
	var said []string
	ctx := To(t.Context(), func(line string) { said = append(said, line) })
	Build(t.Context(), "unheard")
	for _, name := range []string{"etcd", "nats", "etcd"} {
		Build(ctx, "%s v1", name)
	}
	if want := []string{"building etcd v1", "building nats v1"}; !slices.Equal(said, want) {
		t.Errorf("%q, want %q", said, want)
	}
}

func TestOnlyTheFirstDownloadIsAnnounced(t *testing.T) {
	for output, want := range map[string]int{
		"go: added example.org/a v1.0.0\n":                                             0,
		"go: downloading example.org/a v1.0.0\ngo: downloading example.org/b v1.0.0\n": 1,
	} {
		announced := 0
		var stderr strings.Builder
		w := Downloads(To(t.Context(), func(string) { announced++ }), &stderr)
		for line := range strings.Lines(output) {
			fmt.Fprint(w, line)
		}
		if announced != want || stderr.String() != output {
			t.Errorf("%q: announced %d times, want %d; passed on %q", output, announced, want, stderr.String())
		}
	}
}

func TestOnlyASlowResolutionIsAnnounced(t *testing.T) {
	for takes, want := range map[time.Duration]int{time.Second: 0, time.Minute: 1} {
		synctest.Test(t, func(t *testing.T) {
			said := make(chan string, 1)
			done := Resolving(To(t.Context(), func(line string) { said <- line }))
			time.Sleep(takes)
			done()
			time.Sleep(time.Hour)
			if len(said) != want {
				t.Errorf("after %s: announced %d times, want %d", takes, len(said), want)
			}
		})
	}
}
