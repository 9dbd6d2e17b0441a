package mutants

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/reports"
)

// toClients, toTraces and toStates are what a mutant can be visible to.
const toClients, toTraces, toStates = "clients", "traces", "states"

// Power measures what the checkers detect. Unlike [Mutant.Hunt] it counts the first violation, whichever checker finds
// it.
type Power struct {
	Corpus   []Mutant
	Root     string        // of the source
	Runs     string        // directory for the programs and the runs
	Seed     uint64        // the first
	Seeds    uint64        // maximum for one mutant in virtual time
	Real     bool          // also test the mutants that clients can see, and the correct variants, in real runs
	Blind    bool          // ignore the workload and the faults that each mutant names
	BlackBox bool          // in real runs a system file describes the node, without traces and states
	Named    bool          // the user chose the mutants, so a black box is searched for each, whoever can see it
	Budget   time.Duration // maximum elapsed time of a search, each for virtual time and real runs
	// Parallel is the number of searches at a time, each with one test. With 0 each processor simulates a mutant, and
	// one search of real runs has the whole machine.
	Parallel int
	Progress func(done int, m reports.Mutant)
	Out      io.Writer // for the progress of real runs
	// Plan, if not nil, replaces both kinds of search by [Mutant.Hunt] with this plan, for one mutant after the other.
	Plan *harness.Plan
}

// Run builds the mutants and tests each of them. If ctx ends, the table has those that were tested until then.
func (p *Power) Run(ctx context.Context) (*reports.Power, error) {
	result := &reports.Power{
		Started: time.Now(), Capsize: self.Version(), Seeds: p.Seeds, Blind: p.Blind, BlackBox: p.BlackBox,
	}
	if p.Plan != nil {
		return result, p.huntAll(ctx, result)
	}
	dir, err := filepath.Abs(filepath.Join(p.Runs, historyDir, "programs"))
	if err != nil {
		return nil, fmt.Errorf("build the mutants: %w", err)
	}
	built, err := buildAll(ctx, p.Corpus, p.Root, dir, p.Real)
	if err != nil {
		return nil, err
	}
	if p.Blind {
		p.Corpus = lists.Map(p.Corpus, func(m Mutant) Mutant {
			m.Workload, m.Nemesis, m.Schedule, m.Groups = "", nil, "", 0
			return m
		})
	}
	var mu sync.Mutex
	var simulators sync.WaitGroup
	waiting := make(chan *Mutant)
	for range cmp.Or(p.Parallel, runtime.GOMAXPROCS(0)) {
		simulators.Go(func() {
			for m := range waiting {
				row := p.simulated(ctx, built, m)
				if ctx.Err() != nil {
					continue
				}
				mu.Lock()
				result.Mutants = append(result.Mutants, row)
				p.Progress(len(result.Mutants), row)
				mu.Unlock()
			}
		})
	}
	for i := 0; i < len(p.Corpus) && ctx.Err() == nil; i++ {
		waiting <- &p.Corpus[i]
	}
	close(waiting)
	simulators.Wait()
	slices.SortFunc(result.Mutants, func(a, b reports.Mutant) int {
		return cmp.Or(strings.Compare(a.Layer, b.Layer), strings.Compare(a.Name, b.Name))
	})
	if p.Real {
		err = p.runAll(ctx, built, result)
	}
	return result, err
}

// row returns the row of the mutant in a table, without results.
func (m *Mutant) row() reports.Mutant {
	row := reports.Mutant{
		Name: m.Name, About: cmp.Or(m.Breaks, m.Correct), Layer: m.Layer, Visible: m.Visible, Correct: m.Correct != "",
	}
	if !row.Correct && !m.Expected() {
		row.Needs = m.Needs
	}
	return row
}

// simulated searches for the mutant in virtual time.
func (p *Power) simulated(ctx context.Context, built *builds, m *Mutant) reports.Mutant {
	row := m.row()
	if err := built.rejected[m.Name]; err != nil {
		row.Problem = err.Error()
		return row
	}
	row.RealOnly = m.realOnly()
	if row.RealOnly {
		return row
	}
	ctx, cancel := context.WithTimeout(ctx, p.Budget)
	defer cancel()
	d := &row.Virtual
	d.Repeat = built.command(m, p.Seed)
	for next, end := p.Seed, p.Seed+p.Seeds; next < end && ctx.Err() == nil; {
		seeds := end - next
		swept, seconds, err := built.simulate(ctx, m, next, seeds)
		d.Seconds += seconds
		if err != nil && ctx.Err() == nil {
			row.Problem = err.Error()
			return row
		}
		for _, judged := range swept.Judged {
			d.Seeds += judged
		}
		if len(swept.Findings) == 0 {
			next += seeds
			continue
		}
		finding := swept.Findings[len(swept.Findings)-1] // the others are undecided
		d.Undecided += uint64(len(swept.Findings) - 1)
		d.Finding, d.Repeat = finding.Headline, built.command(m, finding.Seed)
		if finding.Rule != "" {
			d.Repeat += " --rule=" + finding.Rule
		}
		if finding.Status == harness.StatusInvalid {
			d.Checker = finding.Checker
			return row
		}
		d.Undecided++
		if finding.Status == harness.StatusUnknown { // the sweep has tried all its seeds
			next += seeds
		} else {
			next = finding.Seed + 1
		}
	}
	if d.Undecided < d.Seeds {
		d.Finding = "" // it explains another seed
	}
	if d.Seeds == 0 {
		row.Problem = fmt.Sprintf("no simulation ended within %s", p.Budget)
	}
	return row
}

// realOnly reports whether the patch changes only the server or the transport, which a simulation replaces.
func (m *Mutant) realOnly() bool {
	return !slices.ContainsFunc(patchedFile.FindAllStringSubmatch(string(m.Patch), -1), func(match []string) bool {
		return !strings.Contains(match[2], "/raftnode/server/") && !strings.Contains(match[2], "/raftnode/transport/")
	})
}

// needsLimits reports whether the mutant is detected by the checker of limits, which has the name of its probe.
func (m *Mutant) needsLimits() bool { return slices.Contains(m.CaughtBy, faultspec.ProbeLimits) }

// arguments returns the flags of checker simulate for a mutant.
func (m *Mutant) arguments(seed uint64) []string {
	arguments := []string{"simulate", "--seed=" + strconv.FormatUint(seed, 10)}
	if m.Workload == "" { // the search is blind
		return arguments
	}
	arguments = append(arguments, "--workload="+m.Workload, "--groups="+strconv.Itoa(max(m.Groups, 1)))
	if m.needsLimits() {
		arguments = append(arguments, "--probe-faults="+faultspec.ProbeLimits)
	}
	if m.Schedule != "" {
		return append(arguments, "--schedule="+m.Schedule)
	}
	return append(arguments, "--nemesis="+strings.Join(m.Nemesis, ","))
}

// command returns the command line that repeats a simulation.
func (b *builds) command(m *Mutant, seed uint64) string {
	words := append([]string{environment(m.Name), words.Shell(b.checker(m.Name))}, m.arguments(seed)...)
	return strings.Join(words, " ")
}

// stopLimit is the time that an interrupted simulation has to end.
const stopLimit = 10 * time.Second

// simulate simulates nodes with the mutant, until a seed ends the sweep. It also returns the CPU time in seconds.
func (b *builds) simulate(
	ctx context.Context, m *Mutant, seed, seeds uint64,
) (result harness.SweepResult, seconds float64, err error) {
	command := exec.CommandContext(ctx, b.checker(m.Name),
		append(m.arguments(seed), "--json", "--seeds="+strconv.FormatUint(seeds, 10))...)
	command.Dir = filepath.Dir(command.Path) // without a configuration file
	command.Env = append(slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "CAPSIZE_") // would change the plan
	}), environment(m.Name), "GOMAXPROCS=1")
	command.Cancel = func() error { return command.Process.Signal(os.Interrupt) } // it reports what it has simulated
	command.WaitDelay = stopLimit
	var out, problem bytes.Buffer
	command.Stdout, command.Stderr = &out, &problem
	err = command.Run()
	if state := command.ProcessState; state != nil {
		seconds = (state.UserTime() + state.SystemTime()).Seconds()
	}
	if exited := new(exec.ExitError); err != nil && !errors.As(err, &exited) && ctx.Err() == nil {
		return result, seconds, fmt.Errorf("simulate %s: %w", m.Name, err)
	}
	if invalid := json.Unmarshal(out.Bytes(), &result); invalid != nil {
		return result, seconds, fmt.Errorf("simulate %s: %w\n%s", m.Name, cmp.Or(err, invalid), problem.String())
	}
	return result, seconds, nil
}
