package agent

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/userns"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/disk"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

// Disks is the ability to make a process's disk fail.
const Disks = faultspec.Disks

// Disk sets the faults of a process's disk. It replaces the earlier Disk, so no rules heal it. A rule that stays keeps
// its counts.
type Disk struct {
	Process string           `json:"process"`
	Rules   []faultspec.Rule `json:"rules"`
}

// DiskReply answers Disk.
type DiskReply struct {
	How string `json:"how"`
	// Met has the counts of each rule, including those that this request removes.
	Met map[string]disk.RuleStats `json:"met,omitempty"`
}

// PowerFail undoes what a process wrote and did not sync. After a kill that has the effect of a power failure. The
// process must not run.
type PowerFail struct {
	Process string `json:"process"`
	Mode    string `json:"mode"` // one of disk.PowerAll, PowerPrefix, PowerPages
	Seed    uint64 `json:"seed,omitempty"`
}

// PowerFailReply answers PowerFail.
type PowerFailReply struct {
	Loss disk.Loss `json:"loss"`
}

// KillAt kills a process when it calls its Nth fsync, or a write that reaches a number of bytes, both counted from this
// request on. The call has no effect. With a Mode the power fails then too.
type KillAt struct {
	Process string        `json:"process"`
	Fsyncs  int64         `json:"fsyncs,omitempty"`
	Bytes   int64         `json:"bytes,omitempty"`
	Writes  int64         `json:"writes,omitempty"`
	Mode    string        `json:"mode,omitempty"`
	Seed    uint64        `json:"seed,omitempty"`
	Limit   time.Duration `json:"limit"` // how long to wait for that call
}

// KillAtReply answers KillAt.
type KillAtReply struct {
	Pid   int           `json:"pid"`
	State string        `json:"state"`          // "killed by SIGKILL"
	After time.Duration `json:"after"`          // since the request
	Loss  *disk.Loss    `json:"loss,omitempty"` // by the power failure
}

const maxKillAtLimit = time.Minute

func (d *Disk) validate() error {
	if err := validateName("process", d.Process); err != nil {
		return err
	}
	return disk.Setting{Rules: d.Rules}.Validate()
}

func (p *PowerFail) validate() error {
	if err := validateName("process", p.Process); err != nil {
		return err
	}
	return validateMode(p.Mode)
}

func (k *KillAt) trip() *disk.Trip {
	return &disk.Trip{Fsyncs: k.Fsyncs, Bytes: k.Bytes, Writes: k.Writes}
}

func (k *KillAt) validate() error {
	if err := validateName("process", k.Process); err != nil {
		return err
	}
	if k.Limit <= 0 || k.Limit > maxKillAtLimit {
		return fmt.Errorf("kill at: limit %s, want more than 0 and at most %s", k.Limit, maxKillAtLimit)
	}
	if err := (disk.Setting{Trip: k.trip()}).Validate(); err != nil {
		return err
	}
	if k.Mode == "" {
		return nil
	}
	return validateMode(k.Mode)
}

func validateMode(mode string) error {
	if modes := []string{faultspec.PowerAll, faultspec.PowerPrefix, faultspec.PowerPages}; !slices.Contains(modes, mode) {
		return fmt.Errorf("power failure %q, want one of %v", mode, modes)
	}
	return nil
}

// diskTool covers the data directories of processes with a file system that can fail, if their specification asks for
// it.
type diskTool struct {
	host    *Hello // says which directories may be covered
	isLocal bool   // the checker can replace this agent by one in a user namespace
	journal *journal
	lost    func(Lost) // called when a layer has ended unexpectedly
	disks   byProcess[covered]
}

// covered is the disk of a process by name, with all restarts of the process.
type covered struct {
	// watched is closed when the end of the latest layer was reported. It is nil before the first layer.
	watched atomic.Pointer[chan struct{}]

	mu    sync.Mutex // held while the disk changes
	name  string
	dir   string
	user  string     // the owner of dir; empty: the agent
	flags []string   // of [ServeDisk]
	pid   int        // of the process; until it is known, that of the agent, its parent
	layer *disk.Disk // nil while nothing covers the directory
	rules []faultspec.Rule
	trip  *disk.Trip
	past  map[string]disk.RuleStats // the counts of active rules in earlier layers
}

var disksSupported = rememberSuccess(disk.Supported)

func (t *diskTool) survey(context.Context) []faultspec.Ability {
	how, err := disksSupported()
	if err != nil && t.isLocal {
		if inNamespace := userns.CanMount(); !errors.Is(inNamespace, errors.ErrUnsupported) {
			how = "FUSE in a user namespace"
			err = inNamespace
		}
	}
	if err != nil {
		return []faultspec.Ability{{Name: Disks, Why: err.Error()}}
	}
	return []faultspec.Ability{{Name: Disks, How: how}}
}

// started sends the root of the process tree to the layer. The operations of other processes never fail.
func (t *diskTool) started(ctx context.Context, spec clusters.Process, program *tree.Program) error {
	if !spec.Disk {
		return nil
	}
	c, err := t.find(spec.Name)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pid = program.Root.Pid
	return c.apply(ctx)
}

// starting covers the data of a process before it starts, if its specification asks for that.
func (t *diskTool) starting(ctx context.Context, spec clusters.Process) error {
	if !spec.Disk {
		return errors.Join(makeData(spec), tree.GiveTo(spec.User, spec.Data))
	}
	isOfRun := isWithin(t.host.Dir, spec.Data) && !isWithin(spec.Data, t.host.Dir)
	if !isOfRun && !t.host.isFixedData(spec.Data) {
		return fmt.Errorf("cover %q, the data of %s: it is not in %s, the directory of this run",
			spec.Data, spec.Name, t.host.Dir)
	}
	c := t.disks.add(spec.Name, &covered{
		name: spec.Name, dir: spec.Data, user: spec.User, past: make(map[string]disk.RuleStats), flags: diskFlags(spec),
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dir != spec.Data {
		return fmt.Errorf("cover %s: the data of %s was in %s before", spec.Data, spec.Name, c.dir)
	}
	c.pid = os.Getpid()
	if err := t.cover(ctx, c); err != nil {
		return err
	}
	return c.apply(ctx)
}

// makeData creates the data directory of a process, if it has one. A layer needs the directory, and the process must
// find the same with and without a layer.
func makeData(spec clusters.Process) error {
	if _, err := os.Lstat(spec.Data); spec.Data == "" || spec.MakesData || err == nil {
		return nil
	}
	return os.MkdirAll(spec.Data, 0o755)
}

// cover mounts the layer, if there is none. The caller holds c.mu.
func (t *diskTool) cover(ctx context.Context, c *covered) error {
	if c.layer != nil {
		return nil
	}
	if err := errors.Join(os.MkdirAll(c.dir, 0o755), tree.GiveTo(c.user, c.dir)); err != nil {
		return err
	}
	if err := userns.ReplaceUnmappedGroups(c.dir); err != nil {
		return err
	}
	layer, err := self.Argv(slices.Concat([]string{DiskCommand, c.dir}, c.flags)...)
	if err != nil {
		return err
	}
	if err := t.journal.begin(diskKey(c.name), Undo{Disk: &c.dir}); err != nil {
		return err
	}
	c.layer, err = disk.Mount(ctx, layer, c.dir)
	if err != nil {
		return err
	}
	watched := make(chan struct{})
	c.watched.Store(&watched)
	go t.watch(c, c.layer, watched) // ends with the layer, or with the program
	return c.apply(ctx)
}

const (
	layerPoll   = 500 * time.Millisecond // for layers that are stopped
	reportLimit = 100 * time.Millisecond // for the end of a layer to be reported, after that of its process
)

// watch waits for the end of a layer, and reports it if it was unexpected. It then detaches the dead mount, so that the
// next start finds the files below it. It kills a layer that is stopped, since a process that waits for its answer
// could not be killed.
func (t *diskTool) watch(c *covered, layer *disk.Disk, reported chan<- struct{}) {
	defer close(reported)
	ticks := time.Tick(layerPoll)
	worked, how := time.Now(), ""
	for over := false; !over; {
		select {
		case <-layer.Ended():
			over = true
		case now := <-ticks:
			if how == "" && isStopped(layer.Pid()) {
				how = "it was stopped, and then killed: "
				layer.Kill()
			} else if how == "" {
				worked = now
			}
		}
	}
	fate, inOrder := layer.Fate()
	if t.detach(c, layer) && !inOrder {
		log.Printf("the disk layer of %s has ended: %s%s", c.name, how, fate)
		t.lost(Lost{What: "the disk layer of " + c.name, Why: how + fate, Ago: time.Since(worked)})
	}
}

// detach uncovers the data after its layer has ended, and reports whether that layer was in use.
func (t *diskTool) detach(c *covered, layer *disk.Disk) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.layer != layer {
		return false
	}
	c.layer = nil
	if err := disk.Recover(c.dir); err != nil {
		log.Print(err) // the guardian tries again
	} else {
		t.journal.end(diskKey(c.name))
	}
	return true
}

// awaitReport waits until the end of a process's layer was reported, which may be why the process has ended.
func (t *diskTool) awaitReport(process string) {
	c := t.disks.get(process)
	if c == nil || c.watched.Load() == nil {
		return
	}
	select {
	case <-*c.watched.Load():
	case <-time.After(reportLimit):
	}
}

// DiskCommand is the argument with which the agent's program becomes the layer over the directory that follows: see
// [ServeDisk].
const DiskCommand = "disk"

// diskFlags returns the flags of [ServeDisk] for a process.
func diskFlags(spec clusters.Process) (flags []string) {
	if spec.StrictNames {
		flags = append(flags, "--strict-names")
	}
	if spec.Fsyncs != "" {
		flags = append(flags, "--fsyncs="+spec.Fsyncs)
	}
	return flags
}

// ServeDisk is the main function of the process that the agent starts for each disk that it covers. The flags are the
// arguments after the directory. It returns when nothing uses the directory.
func ServeDisk(dir string, flags ...string) error {
	options := disk.Options{Mountpoint: dir, Backing: dir}
	set := flag.NewFlagSet(DiskCommand, flag.ContinueOnError)
	set.BoolVar(&options.StrictNames, "strict-names", false, "only an fsync of a directory saves its names")
	set.StringVar(&options.Fsyncs, "fsyncs", "", "`file` for the times of all fsyncs")
	if err := set.Parse(flags); err != nil {
		return err
	}
	return disk.Serve(context.Background(), os.Stdin, os.Stdout, options)
}

func diskKey(process string) string { return "disk of " + process }

// apply sends the rules to the layer. The caller holds c.mu.
func (c *covered) apply(ctx context.Context) error {
	return c.layer.Set(ctx, disk.Setting{Program: c.pid, Rules: c.rules, Trip: c.trip})
}

// met returns the counts of all active rules. The caller holds c.mu.
func (c *covered) met(ctx context.Context) (map[string]disk.RuleStats, error) {
	all := maps.Clone(c.past)
	if c.layer == nil {
		return all, nil
	}
	stats, err := c.layer.Stats(ctx)
	if err != nil {
		return nil, err
	}
	for id, met := range stats.Rules {
		before := all[id]
		met.Path = cmp.Or(met.Path, before.Path)
		all[id] = disk.RuleStats{Matched: before.Matched + met.Matched, Fired: before.Fired + met.Fired, Path: met.Path}
	}
	return all, nil
}

// forgetEndedRules drops the counts of the rules that are no longer active. The caller holds c.mu.
func (c *covered) forgetEndedRules() {
	maps.DeleteFunc(c.past, func(id string, _ disk.RuleStats) bool {
		return !slices.ContainsFunc(c.rules, func(rule faultspec.Rule) bool { return rule.ID == id })
	})
}

func (t *diskTool) find(process string) (*covered, error) {
	c := t.disks.get(process)
	if c == nil {
		return nil, fmt.Errorf("the disk of %s is not covered: the process was started without that", process)
	}
	return c, nil
}

// set handles a request.
func (t *diskTool) set(ctx context.Context, r Disk) (DiskReply, error) {
	c, err := t.find(r.Process)
	if err != nil {
		return DiskReply{}, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	met, err := c.met(ctx)
	if err != nil {
		return DiskReply{}, err
	}
	c.rules = r.Rules
	c.forgetEndedRules()
	if c.layer != nil {
		err = c.apply(ctx)
	}
	return DiskReply{How: "FUSE", Met: met}, err
}

// powerFail undoes what was not synced. The process must not run.
func (t *diskTool) powerFail(ctx context.Context, r PowerFail) (PowerFailReply, error) {
	c, err := t.find(r.Process)
	if err != nil {
		return PowerFailReply{}, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.layer == nil { // uncovered while the process is down: nothing has been written since
		return PowerFailReply{}, nil
	}
	loss, err := c.layer.PowerFail(ctx, r.Mode, r.Seed)
	return PowerFailReply{loss}, err
}

// killAt arms the trip, waits for it, and kills the process while all its writes are blocked.
func (t *diskTool) killAt(
	ctx context.Context, r KillAt, kill func() (SignalReply, error),
) (reply KillAtReply, err error) {
	c, err := t.find(r.Process)
	if err != nil {
		return KillAtReply{}, err
	}
	began := time.Now()
	layer, err := c.arm(ctx, r.trip())
	if err != nil {
		return KillAtReply{}, err
	}
	defer func() { err = errors.Join(err, c.disarm(context.WithoutCancel(ctx))) }()
	select {
	case <-layer.Tripped():
	case <-layer.Ended():
		return KillAtReply{}, fmt.Errorf("kill %s: %w", r.Process, disk.ErrClosed)
	case <-time.After(r.Limit):
		return KillAtReply{}, fmt.Errorf("kill %s: it did not make that call within %s", r.Process, r.Limit)
	case <-ctx.Done():
		return KillAtReply{}, context.Cause(ctx)
	}
	signalled, err := kill()
	if err != nil {
		return KillAtReply{}, err
	}
	reply = KillAtReply{Pid: signalled.Pid, State: signalled.State, After: time.Since(began)}
	if r.Mode != "" {
		failed, err := t.powerFail(ctx, PowerFail{Process: r.Process, Mode: r.Mode, Seed: r.Seed})
		if err != nil {
			return KillAtReply{}, err
		}
		reply.Loss = &failed.Loss
	}
	return reply, nil
}

func (c *covered) arm(ctx context.Context, trip *disk.Trip) (*disk.Disk, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.layer == nil:
		return nil, fmt.Errorf("the disk of %s is not covered now", c.name)
	case c.trip != nil:
		return nil, fmt.Errorf("another step waits for a call of %s already", c.name)
	}
	select {
	case <-c.layer.Tripped(): // an earlier trip that was given up
	default:
	}
	c.trip = trip
	return c.layer, c.apply(ctx)
}

func (c *covered) disarm(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.trip = nil
	if c.layer == nil {
		return nil
	}
	return c.apply(ctx)
}

// bared calls do while no layer covers the data of a process. The process must not run. Its next start covers the data
// again.
func (t *diskTool) bared(ctx context.Context, process string, do func() error) error {
	c := t.disks.get(process)
	if c == nil {
		return do()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	met, err := c.met(ctx)
	if err != nil {
		return err
	}
	if err := t.uncover(ctx, c); err != nil {
		return err
	}
	c.past = met
	c.forgetEndedRules()
	return do()
}

// uncover unmounts the layer. The caller holds c.mu.
func (t *diskTool) uncover(ctx context.Context, c *covered) error {
	if c.layer == nil {
		return nil
	}
	if err := c.layer.Close(ctx); err != nil {
		return fmt.Errorf("uncover the data of %s: %w", c.name, err)
	}
	c.layer = nil
	t.journal.end(diskKey(c.name))
	return nil
}

// heal removes all rules, and uncovers the disks that no process uses: see leave for the others.
func (t *diskTool) heal(ctx context.Context) error {
	return t.each(func(c *covered) error {
		c.rules, c.trip = nil, nil
		if c.layer == nil {
			return nil
		}
		if err := t.uncover(ctx, c); !errors.Is(err, disk.ErrBusy) {
			return err
		}
		return nil // it is healed, and stays covered
	})
}

const uncoverPoll = 20 * time.Millisecond

// leave uncovers the disks of processes that have ended since. The other layers exit when nothing uses them.
func (t *diskTool) leave(ctx context.Context, ended bool) error {
	return t.each(func(c *covered) error {
		for {
			err := t.uncover(ctx, c)
			if !errors.Is(err, disk.ErrBusy) {
				return err
			}
			if !ended {
				log.Printf("%s keeps its healthy layer while %s uses it", c.dir, c.name)
				return nil
			}
			if !wait.Sleep(ctx, uncoverPoll) {
				return fmt.Errorf("%w: %w", context.Cause(ctx), err)
			}
		}
	})
}

func (t *diskTool) each(do func(*covered) error) error {
	return wait.ForEach(t.disks.all(), func(c *covered) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		return do(c)
	})
}
