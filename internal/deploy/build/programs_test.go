package build

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/programs"
)

// foreignHost keeps the names of what it is sent.
type foreignHost struct {
	clusters.Host
	platform clusters.Platform
	got      []string
}

func (m *foreignHost) Name() string { return "n1" }

func (m *foreignHost) Platform(context.Context) (clusters.Platform, error) { return m.platform, nil }

func (m *foreignHost) Put(_ context.Context, local, name string, _ os.FileMode) error {
	m.got = append(m.got, name+" from "+local)
	return nil
}

func (m *foreignHost) Link(_ context.Context, name, other string) error {
	m.got = append(m.got, other+" is "+name)
	return nil
}

func TestAHostGetsTheProgramOfItsPlatformOnce(t *testing.T) {
	checker, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	agent, err := Find(programs.Agent, "")
	if err != nil || agent.Path != checker || !slices.Equal(agent.Args, []string{self.Argument("agent")}) {
		t.Fatalf("the agent is %v, %v", agent, err)
	}
	files := []clusters.File{{Local: checker, Name: "raftnode"}, {Local: "/etc/hosts", Name: "hosts"}, {Local: agent.Path, Name: "agent"}}
	here := clusters.Platform{OS: runtime.GOOS, Arch: runtime.GOARCH}
	other := clusters.Platform{OS: "plan9", Arch: "mips"}

	same := &foreignHost{platform: here}
	if err := new(Installer).CopyTo(t.Context(), same, files); err != nil || !slices.Equal(same.got, []string{"raftnode from " + checker, "hosts from /etc/hosts", "agent is raftnode"}) {
		t.Errorf("a host like this one got %q, %v", same.got, err)
	}

	foreign, beside := &foreignHost{platform: other}, checker+"-plan9-mips"
	if err := new(Installer).CopyTo(t.Context(), foreign, files); err == nil || len(foreign.got) > 0 || !strings.Contains(err.Error(), "the host runs plan9/mips") || !strings.Contains(err.Error(), beside) {
		t.Errorf("a host without a program for it got %q, %v", foreign.got, err)
	}
	if err := os.WriteFile(beside, nil, 0o755); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.Remove(beside) }()
	if err := new(Installer).CopyTo(t.Context(), foreign, files); err != nil || foreign.got[0] != "raftnode from "+beside {
		t.Errorf("a host with a program for it got %q, %v", foreign.got, err)
	}
}

func TestAnotherProgramWithTheSameNameIsNotUsed(t *testing.T) {
	checker, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	other := filepath.Join(filepath.Dir(checker), programs.Agent)
	if err := os.WriteFile(other, []byte("#!/bin/sh\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.Remove(other) }()
	if agent, err := Find(programs.Agent, ""); err != nil || agent.Path != checker {
		t.Errorf("the agent is %v, %v", agent, err)
	}
	if _, err := Command(t.Context(), "../../..", programs.Agent, other); err != nil {
		t.Fatal(err)
	}
	if agent, err := Find(programs.Agent, ""); err != nil || agent.Path != other {
		t.Errorf("the agent next to the checker is not used, but %v, %v", agent, err)
	}
}

func TestAGivenProgramIsUsed(t *testing.T) {
	asked, err := Find(programs.Raftnode, "/opt/my-node")
	if err != nil || asked.Path != "/opt/my-node" || asked.Args != nil {
		t.Errorf("asked for: %v, %v", asked, err)
	}
}
