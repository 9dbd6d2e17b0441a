package deploy

import (
	"context"
	"errors"
	"os"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/systems"
)

// versioned is a system that reports the version of its program.
type versioned struct {
	systems.System
	says string
	err  error
}

func (s versioned) Capabilities() systems.Capabilities {
	return systems.Capabilities{Version: func(context.Context) (string, error) { return s.says, s.err }}
}

func TestTheReleaseIsThatOfTheProgram(t *testing.T) {
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	ours := []clusters.File{{Local: "/none"}, {Local: exe}}
	for name, c := range map[string]struct {
		system versioned
		module string
		want   string
	}{
		"asked":             {versioned{says: "\netcd Version: 3.5.2\nGit SHA: 99018a7\n"}, "", "etcd Version: 3.5.2"},
		"it does not say":   {versioned{err: errors.New("no such flag")}, "", ""},
		"a module it lacks": {versioned{err: errors.New("no such flag")}, "example.org/raft", ""},
	} {
		if got := releaseOf(t.Context(), c.system, ours, c.module); !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
	info := &debug.BuildInfo{Main: debug.Module{Path: "example.org/db", Version: "(devel)"}, Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}}}
	info.Deps = []*debug.Module{{Path: "example.org/raft", Version: "v1.7.3"}}
	if got := moduleIn(info, "example.org/raft"); got != "example.org/raft v1.7.3" {
		t.Errorf("of a library under test: %q", got)
	}
	own := &debug.BuildInfo{Main: debug.Module{Path: "github.com/capsize-raft/capsize", Version: "(devel)"}}
	if got := moduleIn(own, ""); got != "" {
		t.Errorf("the reference node has the version %q", got)
	}
	if got := moduleIn(info, ""); got != "example.org/db 0123456789ab" {
		t.Errorf("of a program without a version: %q", got)
	}
}

func TestPathsInCommandsAreQuoted(t *testing.T) {
	for path, want := range map[string]string{"/runs/a-1/plan.yaml": "/runs/a-1/plan.yaml", "/my runs/it's $(x)": `'/my runs/it'\''s $(x)'`} {
		if got := rundir.ShellPath(path); got != want {
			t.Errorf("%s is written %s, want %s", path, got, want)
		}
	}
}
