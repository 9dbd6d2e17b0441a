package cli

import (
	"strings"
	"testing"
)

func TestASavedPlanKeepsItsReleaseUnlessTheUserChoosesAnotherProgram(t *testing.T) {
	const (
		written = "system: hashicorp-raft\n"
		former  = "# The resolved configuration of a run.\n" + written
		present = former + "system-version: v1.8.0\n"
	)
	for _, c := range []struct{ file, flags, want string }{
		{written, "", ""},
		{former, "", "v1.7.3"},
		{former, "--system=hashicorp-raft", "v1.7.3"},
		{former, "--system-version=v1.8.0", "v1.8.0"},
		{former, "--system-version=", ""},
		{former, "--system=nats", ""},
		{present, "", "v1.8.0"},
		{present, "--system=raftnode", ""},
		{present, "--node-binary=/bin/sh", ""},
	} {
		plan, err := resolved(t, c.file, nil, strings.Fields(c.flags)...)
		if err != nil || plan.SystemVersion != c.want {
			t.Errorf("%+v has the release %q: %v", c, plan.SystemVersion, err)
		}
	}
}
