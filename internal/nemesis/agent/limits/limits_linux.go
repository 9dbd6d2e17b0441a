package limits

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

// Limiter limits one program. It can be used from several goroutines.
type Limiter struct {
	leader      tree.Process
	name        string // of its cgroups
	data        string
	note        func(Undo) error
	hierarchies hierarchies

	mu      sync.Mutex // guards what is below
	limit   Limit      // that is active
	how     map[Resource]string
	cgroups map[Resource]Cgroup // that limit something
	scope   scope               // has the cgroups where systemd runs
	duty    *duty
	meter   *meter
	held    bool
	undo    Undo
}

// New returns the limiter of a program, identified by the pid of the process from which all its others descend.
// The name must be unique on the machine. data is its data directory, for the limits of I/O, or empty. note is called
// before each change, with everything that there is to undo; it may be nil.
func New(pid int, name, data string, note func(Undo) error) (*Limiter, error) {
	leader, err := lifeOf(pid)
	if err != nil {
		return nil, fmt.Errorf("limit pid %d: %w", pid, err)
	}
	h, err := readHierarchies()
	if err != nil {
		return nil, fmt.Errorf("limit pid %d: %w", pid, err)
	}
	if note == nil {
		note = func(Undo) error { return nil }
	}
	name = prefix + filepath.Base(name)
	return &Limiter{
		leader: leader, name: name, scope: scope{name: name}, data: data, note: note, hierarchies: h,
		how: make(map[Resource]string), cgroups: make(map[Resource]Cgroup), meter: newMeter(leader),
		undo: Undo{Leader: leader},
	}, nil
}

// Apply replaces the limit. It does not touch the parts that stay the same, so relative limits are not computed again.
// After an error the limit may be active in part, and Clear undoes that.
func (l *Limiter) Apply(limit Limit) error {
	if err := limit.Validate(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.closeUnusedScope()
	if limit == l.limit {
		return nil
	}
	if limit != (Limit{}) && !l.leader.Runs() {
		return fmt.Errorf("limit pid %d: it has ended: %w", l.leader.Pid, os.ErrNotExist)
	}
	if l.limit.Frozen && limit.Frozen && !l.held { // so that it does not run while it is thawed below
		l.undo.Stopped = true
		if err := l.note(l.undo); err != nil {
			return err
		}
		_ = signalAll(l.leader.Members(), unix.SIGSTOP) // who may freeze a process may also stop it
		defer func() { _ = resume(l.leader) }()
	}
	if l.limit.Frozen { // what is frozen cannot change its cgroup
		if err := l.change(Freeze, Limit{}); err != nil {
			return err
		}
	}
	for _, resource := range Resources { // Freeze is the last of them
		if err := l.change(resource, limit); err != nil {
			return err
		}
	}
	l.limit = limit
	return nil
}

func (l *Limiter) closeUnusedScope() {
	if len(l.undo.Cgroups) == 0 {
		l.scope.close()
	}
}

func (l *Limiter) change(resource Resource, limit Limit) error {
	was, want := l.limit.of(resource), limit.of(resource)
	if was == want && (want == Limit{} || l.how[resource] != "") {
		return nil
	}
	if how, err := l.adjust(resource, want); how != "" || err != nil {
		l.how[resource] = how
		return err
	}
	if err := l.lift(resource); err != nil {
		return fmt.Errorf("lift the limit of %s of pid %d: %w", resource, l.leader.Pid, err)
	}
	if (want == Limit{}) {
		return nil
	}
	how, err := l.impose(resource, want)
	if err != nil {
		return fmt.Errorf("limit %s of pid %d: %w", resource, l.leader.Pid, err)
	}
	l.how[resource] = how
	return nil
}

// adjust changes the limit of a rate in place, so that there is always a limit and its counters continue. It does
// nothing for other limits.
func (l *Limiter) adjust(resource Resource, want Limit) (how string, err error) {
	group, is := l.cgroups[resource]
	switch {
	case want == Limit{} || resource != CPU && resource != IO:
		return "", nil
	case is:
		if how, err = group.set(resource, want, l.data); err != nil {
			return "", fmt.Errorf("limit %s of pid %d: %w", resource, l.leader.Pid, err)
		}
		return "cgroup " + how, nil
	case resource == CPU && l.duty != nil:
		l.duty.allow(want.CPU)
		return dutyHow(want.CPU), nil
	}
	return "", nil
}

func dutyHow(cores float64) string {
	return fmt.Sprintf("stopped and continued to use %g cores", cores)
}

// impose applies one limit by the best mechanism available.
func (l *Limiter) impose(resource Resource, limit Limit) (string, error) {
	controller, limited := controllers[resource]
	refused := errors.New("no cgroup limits it")
	if limited && !limit.Refuse {
		text, err := os.ReadFile("/proc/" + strconv.Itoa(l.leader.Pid) + "/cgroup")
		if err != nil {
			return "", err
		}
		at, err := l.scope.place(l.hierarchies, controller, string(text))
		if err == nil {
			return l.enter(at, resource, limit)
		}
		refused = err
	}
	switch resource {
	case CPU:
		if err := signalAll(l.leader.Members(), 0); err != nil {
			return "", err
		}
		l.undo.Stopped = true
		if err := l.note(l.undo); err != nil {
			return "", err
		}
		l.duty = newDuty(l.leader, limit.CPU, l.held)
		return dutyHow(limit.CPU), nil
	case Memory:
		return l.lower(resource, uint64(limit.Memory))
	case Files:
		return l.lower(resource, uint64(limit.Files))
	case Processes:
		for _, member := range l.leader.Members() {
			if why := exempt(tree.StatusField(member.Pid, "Uid"), tree.StatusField(member.Pid, "CapEff")); why != "" {
				return "", fmt.Errorf("%w, and %s", refused, why)
			}
		}
		return l.lower(resource, uint64(limit.Processes))
	}
	return "", refused
}

// enter moves the program into its new cgroup, if necessary, and limits it there.
func (l *Limiter) enter(at Cgroup, resource Resource, limit Limit) (string, error) {
	ours := at
	if filepath.Base(at.Dir) != l.name { // another resource may have brought it there already
		ours.Dir = filepath.Join(at.Dir, l.name)
	}
	if i := slices.IndexFunc(l.undo.Cgroups, func(c Cgroup) bool { return c.Dir == ours.Dir }); i >= 0 {
		ours = l.undo.Cgroups[i]
	} else {
		l.undo.Cgroups = append(l.undo.Cgroups, ours)
		if err := l.note(l.undo); err != nil {
			return "", err
		}
		if err := ours.fill(l.leader); err != nil {
			return "", err
		}
	}
	l.cgroups[resource] = ours
	how, err := ours.set(resource, limit, l.data)
	if err != nil {
		return "", err
	}
	return "cgroup " + how, nil
}

// lower limits all processes of the program by a resource limit.
func (l *Limiter) lower(resource Resource, more uint64) (string, error) {
	var results []string
	for _, member := range l.leader.Members() {
		how, err := lower(member, resource, more, func(p Previous) error {
			l.undo.Rlimits = append(l.undo.Rlimits, p)
			return l.note(l.undo)
		})
		if errors.Is(err, os.ErrPermission) {
			err = fmt.Errorf("%w: it runs as another user; start the system without sudo or su, or run the agent as root", err)
		}
		if err == nil {
			results = append(results, how)
		} else if member.Runs() {
			return "", err
		}
	}
	if len(results) == 0 {
		return "", fmt.Errorf("it has ended: %w", os.ErrNotExist)
	}
	return strings.Join(results[:min(len(results), maxListed)], ", "), nil
}

// maxListed is the number of processes whose limits a description names.
const maxListed = 4

// lift undoes one limit.
func (l *Limiter) lift(resource Resource) error {
	if group, is := l.cgroups[resource]; is {
		if _, err := group.set(resource, Limit{}, l.data); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		delete(l.cgroups, resource)
		used := slices.ContainsFunc(slices.Collect(maps.Values(l.cgroups)), func(c Cgroup) bool { return c.Dir == group.Dir })
		if !used {
			if err := group.remove(); err != nil {
				return err
			}
			l.undo.Cgroups = slices.DeleteFunc(l.undo.Cgroups, func(c Cgroup) bool { return c.Dir == group.Dir })
		}
	}
	if resource == CPU && l.duty != nil {
		if err := l.duty.close(); err != nil {
			return err
		}
		l.duty, l.undo.Stopped = nil, false
	}
	if limit, is := rlimits[resource]; is {
		these := lists.Filter(l.undo.Rlimits, func(previous Previous) bool { return previous.Resource == limit.number })
		if err := raise(l.leader, these); err != nil {
			return err
		}
		l.undo.Rlimits = slices.DeleteFunc(l.undo.Rlimits, func(p Previous) bool { return p.Resource == limit.number })
	}
	delete(l.how, resource)
	return nil
}

// Clear restores what was there before the first Apply. It can be called again after an error.
func (l *Limiter) Clear() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.closeUnusedScope()
	var problems []error
	for i := range Resources {
		problems = append(problems, l.lift(Resources[len(Resources)-1-i])) // thawed first
	}
	err := errors.Join(append(problems, Revert(Undo{Leader: l.leader, Cgroups: l.undo.Cgroups}))...)
	if err != nil {
		return fmt.Errorf("clear the limits of pid %d: %w", l.leader.Pid, err)
	}
	l.limit, l.undo = Limit{}, Undo{Leader: l.leader}
	return nil
}

// Hold leaves it to the caller to stop and continue the program, until Unhold.
func (l *Limiter) Hold() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = true
	if l.duty != nil {
		l.duty.hold()
	}
}

// Unhold ends Hold. The program runs then.
func (l *Limiter) Unhold() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = false
	if l.duty != nil {
		l.duty.unhold()
	}
}

// Seen returns what the kernel reports now.
func (l *Limiter) Seen() (Seen, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	seen := Seen{How: maps.Clone(l.how), Left: make(map[Resource]int64)}
	for resource, group := range l.cgroups {
		group.look(resource, &seen)
		if left, known := group.left(resource); known {
			seen.Left[resource] = left
		}
	}
	if l.duty != nil {
		l.duty.look(&seen)
	}
	for _, lowered := range l.undo.Rlimits {
		resource, left, err := lowered.left()
		if least, known := seen.Left[resource]; err == nil && (!known || left < least) {
			seen.Left[resource] = left
		}
	}
	if !l.leader.Runs() {
		return seen, fmt.Errorf("pid %d has ended: %w", l.leader.Pid, os.ErrNotExist)
	}
	seen.CPUTime = l.meter.read()
	for _, member := range l.leader.Members() {
		open, _ := descriptors(member.Pid) // none if it has ended
		seen.OpenFiles = max(seen.OpenFiles, len(open))
	}
	return seen, nil
}

// Revert applies an Undo. Changes that were undone before, or processes that have ended, are no error.
func Revert(u Undo) error {
	var problems []error
	for _, group := range u.Cgroups {
		problems = append(problems, group.remove())
	}
	problems = append(problems, raise(u.Leader, u.Rlimits))
	if u.Stopped {
		problems = append(problems, resume(u.Leader))
	}
	return errors.Join(problems...)
}

// Survey returns how each resource of a child process can be limited. It leaves nothing behind.
func Survey(data string) []Ability {
	h, err := readHierarchies()
	cgroups, problem := os.ReadFile("/proc/self/cgroup")
	trial := &scope{name: prefix + "survey"}
	defer trial.close()
	abilities := make([]Ability, 0, len(Resources))
	for _, resource := range Resources {
		abilities = append(abilities, h.ability(trial, resource, string(cgroups), data, errors.Join(err, problem)))
	}
	return abilities
}

func (h hierarchies) ability(trial *scope, resource Resource, cgroups, data string, problem error) Ability {
	a := Ability{Resource: resource}
	if controller, limited := controllers[resource]; limited {
		at, err := trial.place(h, controller, cgroups)
		if resource == IO && data != "" && err == nil && problem == nil {
			_, err = deviceOf(data)
		}
		if err = errors.Join(problem, err); err == nil {
			a.How = map[bool]string{false: "a cgroup of our own, version 1", true: "a cgroup of our own, version 2"}[at.V2]
			return a
		}
		a.Why = err.Error()
	}
	switch resource {
	case CPU:
		a.How = "stopping and continuing"
	case Memory, Files:
		a.How = rlimits[resource].name
	case Processes:
		if why := exempt(tree.StatusField(os.Getpid(), "Uid"), tree.StatusField(os.Getpid(), "CapEff")); why != "" {
			a.Why += "; " + why
		} else {
			a.How = rlimits[resource].name
		}
	case IO:
		a.Why += "; the disk faults slow a disk without it"
	case Freeze:
		a.Why += "; the fault pause stops a process without it"
	}
	if a.How != "" {
		a.Why = ""
	}
	return a
}
