package build

import (
	"context"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/systems/example"
)

func TestProgramsOfASystemFitTheProcessorOfTheHost(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, machine := range map[string]elf.Machine{
		"intel": elf.EM_X86_64, "arm64": elf.EM_AARCH64, "arm": elf.EM_ARM, "both": elf.EM_X86_64, "both-linux-arm64": elf.EM_AARCH64,
		"wrong": elf.EM_X86_64, "wrong-linux-arm64": elf.EM_RISCV, "script": elf.EM_NONE,
	} {
		data, _ := binary.Append(nil, binary.LittleEndian, elf.Header64{Ident: [16]byte{0x7f, 'E', 'L', 'F', 2, 1, 1}, Machine: uint16(machine), Version: 1})
		if name == "script" {
			data = []byte("#!/bin/sh\n")
		}
		if err := os.WriteFile(name, data, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	fromSource := func(_ context.Context, target clusters.Platform) (systems.System, error) {
		return example.System{Program: target.Arch}, nil
	}
	installed := func(context.Context, clusters.Platform) (systems.System, error) {
		return example.System{Program: "intel"}, nil
	}
	for _, c := range []struct {
		files  string
		remake MakeSystem
		want   string
	}{
		{"script arm", nil, "[node from script node from arm] <nil>"},
		{"intel arm64", nil, "[node from intel node from arm64] <nil>"},
		{"both", nil, "[node from both-linux-arm64] <nil>"},
		{"intel", fromSource, "[node from arm64] <nil>"},
		{"intel", installed, "[] n1: the host runs linux/arm64, but the program intel is for linux/amd64: put a program for the host at intel-linux-arm64"},
		{"wrong", nil, "that file is for linux/riscv64"},
	} {
		var files []clusters.File
		for name := range strings.FieldsSeq(c.files) {
			files = append(files, clusters.File{Local: name, Name: "node", Mode: 0o755})
		}
		host := &foreignHost{platform: clusters.Platform{OS: "linux", Arch: "arm64"}}
		err := (&Installer{Remake: c.remake}).CopyTo(t.Context(), host, files)
		if got := fmt.Sprint(host.got, err); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", c.files, got, c.want)
		}
	}
}
