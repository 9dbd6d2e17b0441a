package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
)

// killWhenPresent kills the victim and returns its name. It waits until the victim exists, and returns "" if
// the run ends first.
func (t *test) killWhenPresent(ctx context.Context) string {
	for deadline := time.Now().Add(victimLimit); time.Now().Before(deadline); {
		t.readOutput()
		name, err := t.kill(ctx)
		if err == nil {
			return name
		}
		if !errors.Is(err, errAbsent) && !errors.Is(err, syscall.ESRCH) && !errors.Is(err, os.ErrProcessDone) {
			fmt.Printf("      cannot kill the %s: %v\n", t.victim, err)
			return ""
		}
		if !t.sleep(ctx, 10*pollInterval) {
			return ""
		}
	}
	return ""
}

var errAbsent = errors.New("not present")

func (t *test) kill(ctx context.Context) (string, error) {
	node := fmt.Sprintf("n%d", t.node)
	name := t.victim + " of " + node
	switch t.victim {
	case theChecker:
		return theChecker, t.checker.Process.Kill()
	case anAgent, aGuardian, aLayer:
		return name, t.killAgent(ctx, node)
	case aNetwork:
		if t.cluster == netns {
			return name, t.unplug(ctx, node)
		}
	}
	machine, err := t.machine(node)
	if err != nil {
		return "", err
	}
	args := map[string][]string{
		aContainer: {"rm", "-f", machine}, aPause: {"pause", machine}, aHost: {"kill", machine},
		aNetwork: {"network", "disconnect", "-f", t.network(), machine},
	}[t.victim]
	_, err = engine(ctx, args...)
	return name, err
}

// killAgent kills one of the processes of the agent's program on a node.
func (t *test) killAgent(ctx context.Context, node string) error {
	if t.cluster == local || t.cluster == netns {
		pid := choose(localAgents(filepath.Join(t.runDir, "cluster", node)), t.victim)
		if t.runDir == "" || pid == 0 {
			return errAbsent
		}
		return syscall.Kill(pid, syscall.SIGKILL)
	}
	machine, err := t.machine(node)
	if err != nil {
		return err
	}
	listed, err := engine(ctx, "exec", machine, "sh", "-c", listAgents)
	if err != nil {
		return err
	}
	pid := choose(parseAgents(listed), t.victim)
	if pid == 0 {
		return errAbsent
	}
	_, err = engine(ctx, "exec", machine, "sh", "-c", fmt.Sprintf("kill -s KILL %d", pid))
	return err
}

// process is a process of the agent's program.
type process struct {
	pid, parent int
	layer       bool
}

// listAgents prints PID, parent and arguments of the processes of agents in a container.
const listAgents = `for p in /proc/[0-9]*; do case $(readlink $p/exe) in /var/lib/capsize/*/agent)
echo ${p#/proc/} $(sed -n 's/^PPid:.//p' $p/status) $(tr '\0' ' ' < $p/cmdline);; esac; done; true`

func parseAgents(text string) []process {
	var found []process
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) < 3 || fields[2] == "capsize-keeper" {
			continue // it has ended meanwhile, or is the keeper of a node's processes
		}
		pid, _ := strconv.Atoi(fields[0])
		parent, _ := strconv.Atoi(fields[1])
		found = append(found, process{pid, parent, len(fields) > 3})
	}
	return found
}

// localAgents returns the processes of the agent of a node on this machine.
func localAgents(dir string) []process {
	var text strings.Builder
	links, _ := filepath.Glob("/proc/[0-9]*/exe")
	for _, link := range links {
		if program, err := os.Readlink(link); err != nil || program != filepath.Join(dir, "agent") {
			continue
		}
		at := filepath.Dir(link)
		parent := files.ReadField(filepath.Join(at, "status"), "PPid", ":")
		arguments, _ := os.ReadFile(filepath.Join(at, "cmdline"))
		fmt.Fprintln(&text, filepath.Base(at), parent, strings.ReplaceAll(string(arguments), "\x00", " "))
	}
	return parseAgents(text.String())
}

// choose returns the PID of a victim, or 0.
func choose(agents []process, victim string) int {
	parents := make(map[int]bool)
	for _, a := range agents {
		parents[a.pid] = !a.layer
	}
	for _, a := range agents {
		is := aGuardian
		switch {
		case a.layer:
			is = aLayer
		case parents[a.parent]:
			is = anAgent
		}
		if is == victim {
			return a.pid
		}
	}
	return 0
}

// machine returns the name of the container for a node. The container may not exist yet.
func (t *test) machine(node string) (string, error) {
	if t.cluster == ssh {
		return t.hosts.container(node), nil
	}
	if t.id == "" {
		return "", errAbsent
	}
	return "capsize-" + t.id + "-" + node, nil // not verified, since that takes seconds on a busy machine
}

func (t *test) network() string {
	if t.cluster == ssh {
		return t.hosts.network
	}
	return "capsize-" + t.id
}

// unplug disables the network interface of a node in a network namespace.
func (t *test) unplug(ctx context.Context, node string) error {
	found, _ := filepath.Glob("/run/netns/capsize-*-" + t.id + "-" + node)
	if t.id == "" || len(found) == 0 {
		return errAbsent
	}
	return exec.CommandContext(ctx, "ip", "-n", filepath.Base(found[0]), "link", "set", "eth0", "down").Run()
}

// engine runs a docker command and returns its output.
func engine(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	output, err := exec.CommandContext(ctx, "docker", args...).CombinedOutput()
	text := strings.TrimSpace(string(output))
	if strings.Contains(text, "No such container") || strings.Contains(text, "is not running") ||
		strings.Contains(text, "is not connected to") {
		err = errAbsent // newer engines report success for the removal of a missing container
	}
	if err != nil {
		err = fmt.Errorf("docker %s: %w: %s", strings.Join(args, " "), err, text)
	}
	return text, err
}
