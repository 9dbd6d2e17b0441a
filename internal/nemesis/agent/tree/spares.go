package tree

import (
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/procstat"
	"github.com/capsize-raft/capsize/internal/base/wait"
)

// keeper is the agent's side of a keeper.
type keeper struct {
	Process
	command *exec.Cmd
	specs   io.WriteCloser
	reports *json.Decoder
}

func startKeeper() (*keeper, error) {
	command, err := keeperCommand()
	if err != nil {
		return nil, err
	}
	specs, err := command.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("connect to its keeper: %w", err)
	}
	out, err := command.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("connect to its keeper: %w", err)
	}
	if err := command.Start(); err != nil {
		return nil, fmt.Errorf("start its keeper: %w", err)
	}
	process, _ := Find(command.Process.Pid) // it exists until Wait
	return &keeper{Process: process, command: command, specs: specs, reports: json.NewDecoder(out)}, nil
}

// dismiss waits for the exit of a keeper that has no program.
func (k *keeper) dismiss() error {
	_ = k.specs.Close() // it may have exited
	return k.command.Wait()
}

// Spares has keepers that wait for a program, because starting a keeper costs more than starting most nodes. It never
// has more than were in use at one time. The zero value has none, and its methods may be called concurrently.
type Spares struct {
	mu      sync.Mutex
	keepers []*keeper
}

// take returns a spare keeper, or else a new one.
func (s *Spares) take() (*keeper, error) {
	for k := s.pop(); k != nil; k = s.pop() {
		if stat, err := procstat.Read(k.Pid); err == nil && !stat.Ended() {
			return k, nil
		}
		_ = k.dismiss() // it was killed
	}
	return startKeeper()
}

func (s *Spares) pop() *keeper {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.keepers) == 0 {
		return nil
	}
	last := s.keepers[len(s.keepers)-1]
	s.keepers = s.keepers[:len(s.keepers)-1]
	return last
}

// Reclaim takes over the keeper of a program that has ended. Nobody may use the program afterwards, because its Root
// becomes that of another one.
func (s *Spares) Reclaim(p *Program) {
	if !wait.Closed(p.ended) || p.spare == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keepers = append(s.keepers, p.spare)
	p.spare = nil
}

// Close waits for the exit of all spare keepers.
func (s *Spares) Close() {
	var exits sync.WaitGroup
	for k := s.pop(); k != nil; k = s.pop() {
		exits.Go(func() { _ = k.dismiss() }) // it has nothing to report
	}
	exits.Wait()
}
