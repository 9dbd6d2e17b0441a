package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
)

// processLimit is how long processes of a killed checker may continue: agents heal and stop their nodes
// within seconds, but a build runs to its end, which can take minutes on a busy machine.
const processLimit = 10 * time.Minute

// awaitProcesses waits until all processes of the case on this machine have ended, and returns those that
// have not.
func (t *test) awaitProcesses(ctx context.Context) []string {
	for deadline := time.Now().Add(processLimit); ; time.Sleep(10 * pollInterval) {
		running := t.processes()
		if len(running) == 0 || time.Now().After(deadline) || ctx.Err() != nil {
			return running
		}
	}
}

// processes returns the processes of the case on this machine, which have its environment variable.
func (t *test) processes() []string {
	var found []string
	ours := fmt.Appendf(nil, "\x00%s=%s/%d\x00", caseVariable, t.suite.dir, t.number)
	files, _ := filepath.Glob("/proc/[0-9]*/environ")
	for _, file := range files {
		variables, err := os.ReadFile(file)
		if err != nil || !bytes.Contains(append([]byte{0}, variables...), ours) {
			continue // ended meanwhile, or of another case
		}
		arguments, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "cmdline"))
		found = append(found, "process "+filepath.Base(filepath.Dir(file))+" "+
			strings.TrimSpace(strings.ReplaceAll(string(arguments), "\x00", " ")))
	}
	return found
}

// leftovers returns what a case has left behind after checker clean, except for its run directory.
func (t *test) leftovers(ctx context.Context) []string {
	left := t.processes()
	add := func(what string, names ...string) {
		for _, name := range names {
			left = append(left, what+" "+name)
		}
	}
	add("temporary", entries(t.tmp())...)
	builds, _ := filepath.Glob(filepath.Join(t.cache(), "capsize", "*", "build-*"))
	add("build", builds...)
	if t.runDir != "" && files.Exists(filepath.Join(t.runDir, "cluster")) {
		add("nodes' data in", t.runDir)
	}
	mounts, _ := os.ReadFile("/proc/self/mountinfo")
	add("mount", matching(string(mounts), t.dir)...)
	if t.id == "" {
		return left
	}
	namespaces, _ := filepath.Glob("/run/netns/capsize-*-" + t.id + "-*")
	add("network namespace", namespaces...)
	cgroups, _ := exec.CommandContext(ctx, "find", "/sys/fs/cgroup", "-type", "d", "-name", "capsize-"+t.id+"-*").Output()
	add("cgroup", strings.Fields(string(cgroups))...)
	tables, _ := exec.CommandContext(ctx, "nft", "list", "tables").Output()
	add("nftables", matching(string(tables), strings.ReplaceAll(t.id, "-", "_"))...)
	if t.cluster == docker || t.cluster == ssh {
		left = append(left, t.leftoversInEngine(ctx)...)
	}
	return left
}

// leftOnHost lists what was left behind in a container that is a host. It is a single command, because each
// one takes seconds on a busy machine.
const leftOnHost = `ls -A /var/lib/capsize 2>/dev/null | sed 's/^/files /'
ls -A /tmp | grep -v -x -e id.pub -e host | sed 's/^/temporary /'
ls -l /proc/[0-9]*/exe 2>/dev/null | grep -o '/var/lib/capsize/.*' | sed 's/^/process /'
grep fuse.capsize /proc/self/mountinfo | sed 's/^/mount /'
nft list tables | grep capsize | sed 's/^/nftables /'
true`

func (t *test) leftoversInEngine(ctx context.Context) []string {
	var left []string
	look := func(what string, args ...string) {
		output, err := engine(ctx, args...)
		if err != nil {
			output = err.Error()
		}
		for line := range strings.Lines(output) {
			left = append(left, what+" "+strings.TrimSpace(line))
		}
	}
	look("container", "ps", "-a", "--filter", "label=capsize.run="+t.id, "--format", "{{.Names}}")
	look("network", "network", "ls", "--filter", "label=capsize.run="+t.id, "--format", "{{.Name}}")
	if t.cluster != ssh {
		return left
	}
	for _, host := range t.hosts.names() {
		look(host+":", "exec", host, "sh", "-c", leftOnHost)
	}
	return left
}

// entries returns the names in a directory.
func entries(dir string) []string {
	var names []string
	found, _ := os.ReadDir(dir)
	for _, entry := range found {
		names = append(names, entry.Name())
	}
	return names
}

// matching returns the lines that contain a text.
func matching(text, part string) []string {
	var lines []string
	for line := range strings.Lines(text) {
		if strings.Contains(line, part) {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}
