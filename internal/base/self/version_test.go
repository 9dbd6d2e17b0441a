package self

import (
	"runtime/debug"
	"testing"
)

func TestTheVersionNamesReleaseAndCommit(t *testing.T) {
	const commit = "0123456789abcdef0123456789abcdef01234567"
	vcs := func(modified string) []debug.BuildSetting {
		return []debug.BuildSetting{{Key: "vcs.revision", Value: commit}, {Key: "vcs.modified", Value: modified}}
	}
	for _, c := range []struct {
		what string
		info debug.BuildInfo
		want string
	}{
		{"a release", debug.BuildInfo{Main: debug.Module{Path: Module, Version: "v1.2.0"}, Settings: vcs("false")}, "v1.2.0 (0123456789ab)"},
		{"a commit", debug.BuildInfo{Main: debug.Module{Path: Module, Version: "v0.0.0-20261222120000-0123456789ab"}, Settings: vcs("false")}, "0123456789ab"},
		{"a working tree", debug.BuildInfo{Main: debug.Module{Path: Module, Version: "v1.2.1-0.20261222120000-0123456789ab+dirty"}, Settings: vcs("true")}, "0123456789ab with changes"},
		{"go install of a commit", debug.BuildInfo{Main: debug.Module{Path: Module, Version: "v0.0.0-20261222120000-0123456789ab"}}, "0123456789ab"},
		{"go run", debug.BuildInfo{Main: debug.Module{Path: Module, Version: "(devel)"}}, "(devel)"},
		{"a program that imports it", debug.BuildInfo{Main: debug.Module{Path: "example.org/mine", Version: "v3.0.0"}, Settings: vcs("true"),
			Deps: []*debug.Module{{Path: Module, Version: "v1.2.0"}}}, "v1.2.0"},
		{"nothing", debug.BuildInfo{}, "unknown"},
	} {
		if got := versionIn(&c.info); got != c.want {
			t.Errorf("%s: %q, want %q", c.what, got, c.want)
		}
	}
}
