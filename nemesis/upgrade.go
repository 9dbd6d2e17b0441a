package nemesis

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
)

// Releases are the releases of the system that are installed on the nodes. The first one, with which the nodes were
// started, has the name "".
type Releases interface {
	// Use decides in which release a node is started from now on.
	Use(node, release string)
	// Process returns how to start a node in its release.
	Process(node string) clusters.Process
	// Prove returns the evidence that a node runs its release, or an error if it does not.
	Prove(ctx context.Context, node string) (string, error)
	// PrepareReturn prepares the cluster for the return of nodes to the first release. An error says why the system does
	// not support that.
	PrepareReturn(ctx context.Context) error
}

// moves has the step that moved a node to another release last; 0: it has its first one.
type moves struct {
	mu    sync.Mutex
	steps map[string]int
}

func (m *moves) set(node string, step int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.steps == nil {
		m.steps = make(map[string]int)
	}
	m.steps[node] = step
}

func (m *moves) of(node string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.steps[node]
}

// upgrade moves nodes to another release, one after the other.
type upgrade struct{ catalog.Upgrade }

// Inject upgrades the first target.
func (upgrade) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	if i.releases == nil {
		return Proof{}, errors.New("no other release is installed")
	}
	return onEach(p.Nodes[:1], func(node string) (string, error) { return i.moveTo(ctx, node, p.ID, p.Params["to"]) })
}

// Sustain upgrades the other targets. It ends early only with the run, not with the step's time.
func (upgrade) Sustain(ctx context.Context, i *Injector, p Planned) (lines []string, err error) {
	for at, node := range p.Nodes[1:] {
		if !wait.Sleep(ctx, p.Params.Duration("pause")) && !errors.Is(context.Cause(ctx), errTimeOver) {
			return append(lines, fmt.Sprintf("%d of %d targets were upgraded until the step had to end", at+1,
				len(p.Nodes))), nil
		}
		uncut, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit+i.readyLimit)
		line, err := i.moveTo(uncut, node, p.ID, p.Params["to"])
		cancel()
		if err != nil {
			return lines, err
		}
		lines = append(lines, line)
	}
	return lines, nil
}

// Heal lets the nodes return to the first release, one after the other, unless a later step has moved them again. A
// node that runs and has never served keeps its release: the recovery judges whether it serves without any fault.
func (upgrade) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	if i.releases == nil {
		return Proof{}, nil
	}
	began, proof := time.Now(), Proof{}
	keeps := i.keepsRelease(ctx, p)
	for _, node := range p.Nodes {
		moved := i.moves.of(node) == p.ID
		exited := moved && i.processes.AdoptExit(ctx, node, p.ID)
		var line string
		var err error
		switch {
		case !moved:
			line, err = i.processes.Restore(ctx, node, p.ID)
		case exited && keeps != "":
			line = node + ": its process has exited"
		case !exited && i.processes.IsSilent(node):
			line = fmt.Sprintf("%s: keeps the release %s, in which it has not served yet", node, p.Params["to"])
		case keeps != "":
			line, err = i.processes.Restore(ctx, node, p.ID)
		default:
			line, err = i.moveTo(ctx, node, p.ID, "")
		}
		if err != nil {
			return proof, err
		}
		if line != "" {
			proof.Lines = append(proof.Lines, line)
		}
	}
	if keeps != "" {
		proof.Lines = append(proof.Lines, keeps)
	}
	proof.Took = time.Since(began)
	return proof, nil
}

// keepsRelease returns why the nodes keep their release at the end of a step; "" if they return to the first one.
func (i *Injector) keepsRelease(ctx context.Context, p Planned) string {
	if p.Params.Is("back", catalog.BackNever) {
		return "the nodes keep the release " + p.Params["to"]
	}
	if why := i.releases.PrepareReturn(ctx); why != nil && p.Params.Is("back", catalog.BackIfSupported) {
		return fmt.Sprintf("the nodes keep the release %s: %v", p.Params["to"], why)
	}
	return ""
}

// moveTo restarts a node in another release. A node that another step keeps down starts in that release later.
func (i *Injector) moveTo(ctx context.Context, node string, step int, release string) (string, error) {
	in := "in the release " + release
	if release == "" {
		in = "in its first release"
	}
	if i.processes.DownBy(node) != step {
		ending, cancel := context.WithTimeout(ctx, max(commandLimit, i.readyLimit)) // time must be left for the restart
		_, err := i.processes.EndTogether(ending, node, step, "term")
		cancel()
		if err != nil && i.processes.DownBy(node) != step { // otherwise it is killed before its restart
			return "", err
		}
	}
	i.releases.Use(node, release)
	if i.moves.set(node, step); release == "" {
		i.moves.set(node, 0)
	}
	line, err := i.processes.Restore(ctx, node, step)
	if err != nil {
		return "", fmt.Errorf("%s: %w", in, err)
	}
	down := func() bool { return i.processes.DownBy(node) != 0 }
	if down() {
		return fmt.Sprintf("%s; it starts %s next", line, in), nil
	}
	proof, err := i.releases.Prove(ctx, node)
	if err != nil && down() {
		return fmt.Sprintf("%s: restarted %s, and ended by another step", node, in), nil
	}
	return proof, err
}
