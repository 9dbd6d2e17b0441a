package announce

import (
	"slices"
	"testing"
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
