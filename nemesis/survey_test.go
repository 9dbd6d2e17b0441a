//go:build linux

package nemesis

import (
	"context"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestTheAgentsAreSurveyed(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 2)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	abilities, err := f.controller.Survey(ctx)
	if err != nil {
		t.Fatal(err)
	}
	about := partition{}.About()
	if support := schedule.Survey(abilities).Support(about, about.WithDefaults(nil)); !support.Works || support.How != "proxy" {
		t.Errorf("%+v", support)
	}
}
