package command

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/systems"
)

// This file has what follows from the workloads that a file declares.

// mainWorkloads are the workloads that can take the place of registers. Those whose reads show most come first.
var mainWorkloads = []string{
	"set", "list-append", queueWorkload, "list-transactions", "register-transactions", "bank", "ranges", "counter",
	kafkaWorkload, declared.Application, lockWorkload, declared.PlainLock, "unique-ids", "g-set", "broadcast",
	"g-counter", "pn-counter", "echo",
}

// registerWorkloads need only get, put and cas, so a file does not have to list them.
var registerWorkloads = []string{"register", "contention", "stale-reads", "local-reads", "members-register"}

const (
	queueWorkload = "queue"
	kafkaWorkload = "kafka"
	lockWorkload  = "lock"
	maxQueues     = 1000
)

// hasRegisters reports whether clients can read and write registers.
func (c *Requests) hasRegisters() bool {
	switch {
	case len(c.Program) == 0:
		return c.Get != nil || c.Put != nil
	case c.Registers == nil:
		return len(c.Changes) == 0
	}
	return *c.Registers
}

// declares reports whether clients perform the operations of a workload by their names.
func (c *Requests) declares(workload string) bool {
	listed := slices.Contains(c.Workloads, workload) && !slices.Contains(registerWorkloads, workload)
	return listed || c.Operations[workload] != nil || workload == declared.Application && len(c.Changes) > 0
}

// MainWorkload returns the workload that takes the place of registers; "" if the system has registers.
func (s *Spec) MainWorkload() string {
	first := slices.IndexFunc(mainWorkloads, s.Client.declares)
	if s.Client.hasRegisters() || first < 0 {
		return ""
	}
	return mainWorkloads[first]
}

// Queues returns what the queues of the system cannot do.
func (s *Spec) Queues() systems.Queues {
	return systems.Queues{Drained: s.Client.Queue.Drain, Keys: s.Client.Queue.Keys}
}

// HasRegisters reports whether the file describes reads and writes of registers.
func (c *client) HasRegisters() bool { return c.spec.Client.hasRegisters() }

// HasRegisters reports whether the program reads and writes registers.
func (c *programClient) HasRegisters() bool { return c.spec.Client.hasRegisters() }

// checkDeclared rejects a file without any workload, and keys that belong to a workload which the file lacks.
func (s *Spec) checkDeclared() error {
	c := &s.Client
	isProgram := len(c.Program) > 0
	switch {
	case !isProgram && c.Registers != nil:
		return errors.New("client.registers: only a program has this key; without get and put there are no registers")
	case !isProgram && (c.Get == nil) != (c.Put == nil):
		return errors.New("client: want get and put, or neither if the system has only operations")
	case !isProgram && c.Get == nil && len(c.Operations) == 0 && len(c.Changes) == 0:
		return errors.New("client: want get and put, or a program, or operations, or changes and reads")
	case isProgram && !c.hasRegisters() && s.MainWorkload() == "":
		return fmt.Errorf("client.registers: false needs one of these in client.workloads: %s",
			strings.Join(mainWorkloads, ", "))
	case c.Queue != Queue{} && !c.declares(queueWorkload):
		return errors.New("client.queue: want the workload queue too, in client.workloads or client.operations")
	case c.Queue.Keys < 0 || c.Queue.Keys > maxQueues:
		return fmt.Errorf("client.queue.keys: %d: want a number of queues up to %d", c.Queue.Keys, maxQueues)
	case c.Queue.Keys > 0 && s.GroupBy != "":
		return errors.New("client.queue.keys: want no group-by beside it, because that needs new keys for each group")
	}
	if key := s.keyOfRegisters(); key != "" && !c.hasRegisters() {
		return fmt.Errorf("%s: it applies to registers, which the file does not describe", key)
	}
	return nil
}

// keyOfRegisters returns a key of the file that makes sense only with registers, or "".
func (s *Spec) keyOfRegisters() string {
	c := &s.Client
	listsRegisters := slices.ContainsFunc(c.Workloads, func(name string) bool {
		return name == watchWorkload || slices.Contains(registerWorkloads, name)
	})
	for _, key := range []struct {
		name  string
		isSet bool
	}{
		{"client.cas", c.CAS != nil},
		{"client.get-stale", c.GetStale != nil},
		{"client.delete", c.Delete != nil},
		{"client.watch", c.Watch != nil},
		{"client.swaps", s.Swaps()},
		{"client.deletes", c.Deletes},
		{"client.watches", c.Watches},
		{"client.workloads", listsRegisters},
		{"max-value-size", s.MaxValueSize > 0},
		{"max-key-size", s.MaxKeySize > 0},
		{"max-batch-size", s.MaxBatchSize > 0},
	} {
		if key.isSet {
			return key.name
		}
	}
	return ""
}
