package jobs

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

func TestEachPodGetsTheProgramsForItsPlatform(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("no file is executable there")
	}
	dir := t.TempDir()
	contents := map[string]string{"start.sh": "#!/bin/sh\n"}
	for name, machine := range map[string]elf.Machine{
		"store": elf.EM_X86_64, "store-linux-arm64": elf.EM_AARCH64, "kubectl": elf.EM_X86_64,
	} {
		header := elf.Header64{Ident: [16]byte{0x7f, 'E', 'L', 'F', 2, 1, 1}, Machine: uint16(machine), Version: 1}
		data, _ := binary.Append(nil, binary.LittleEndian, header)
		contents[name] = string(data) + name
	}
	for name, text := range contents {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	j := &Job{Out: io.Discard, Task: Task{Args: []string{"explore"}, Dir: dir, Kubectl: filepath.Join(dir, "kubectl")}}
	if err := j.AddFiles(t.Context(), dir, "store", "start.sh", "kubectl"); err != nil {
		t.Fatal(err)
	}
	named, err := j.namedFiles()
	if err != nil {
		t.Fatal(err)
	}
	r := newRun(j, "", named)
	for arch, sources := range map[string]map[string]string{
		"amd64": {"store": "store", "start.sh": "start.sh", "kubectl": "kubectl"},
		"arm64": {"store": "store-linux-arm64", "start.sh": "start.sh", "kubectl": "nothing"},
	} {
		inputs, err := r.inputsFor(t.Context(), clusters.Platform{OS: "linux", Arch: arch})
		if err != nil {
			t.Fatal(err)
		}
		mirror := t.TempDir()
		if err := unpack(bytes.NewReader(inputs[filesFile]), mirror, inputLimits); err != nil {
			t.Fatal(err)
		}
		for name, source := range sources {
			if got, _ := os.ReadFile(filepath.Join(mirror, dir, name)); string(got) != contents[source] {
				t.Errorf("%s on %s is %q, want %s", name, arch, got, source)
			}
		}
	}
	_, err = r.inputsFor(t.Context(), clusters.Platform{OS: "linux", Arch: "riscv64"})
	if err == nil || !strings.Contains(err.Error(), "store-linux-riscv64") {
		t.Errorf("without a program for the pod: %v", err)
	}
}

func TestWorkersGetTheSecretsOfTemplatesAndOfNoOtherFile(t *testing.T) {
	t.Setenv("JOIN_TOKEN", "invented-join-token")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "conf"), []byte("{{.Node}} secret(env:JOIN_TOKEN)"), 0o600); err != nil {
		t.Fatal(err)
	}
	for isTemplate, want := range map[bool]string{true: "invented-join-token", false: ""} {
		j := &Job{Out: io.Discard, Task: Task{Dir: dir}}
		err := j.install(t.Context(), &command.Spec{Directory: dir, Files: []command.File{{From: "conf", Template: isTemplate}}})
		if err != nil || j.secrets["JOIN_TOKEN"] != want {
			t.Errorf("template: %t: %v, %v", isTemplate, j.secrets, err)
		}
	}
}
