package ssh

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/go-units"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// Preflight describes what a run needs of its hosts. The hosts are checked in parallel, before
// anything is written to them.
type Preflight struct {
	// Programs returns the size of the files for a host, or why there are none for its platform. Nil
	// skips that check.
	Programs func(ctx context.Context, platform clusters.Platform) (bytes int64, err error)
	// ProbePort is the port of the agents' probes. 0 skips the checks of the network.
	ProbePort int
	// Probes is true if the run has faults that the probes verify.
	Probes bool
	// OmitFaults leaves out the notes on faults that a host does not support, for a caller that reports them itself.
	OmitFaults bool
	// Say prints a line about each host, and the findings. It may be nil.
	Say func(format string, args ...any)
}

func (p Preflight) say(format string, args ...any) {
	if p.Say != nil {
		p.Say(format, args...)
	}
}

const (
	minDataBytes = 64 << 20 // for the data, logs and traces of a short run
	minSessions  = 3        // files, the claim of the directory, and the agent
)

//go:embed inspect.sh
var inspectScript string

// findings are the results of a host's preflight, one sentence each.
type findings struct {
	problems []error  // prevent the run
	notes    []string // do not
	lacks    []string // notes on faults that do not work
}

func (h *host) reject(format string, args ...any) {
	h.problems = append(h.problems, h.errorf(format, args...))
}

func (h *host) note(format string, args ...any) {
	h.notes = append(h.notes, fmt.Sprintf(format, args...))
}

// preflight connects to the hosts, and reports all problems of all hosts.
func (c *Cluster) preflight(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	hosts := lists.Map(c.nodes, func(node string) *host { return c.hosts[node] })
	inParallel(hosts, func(h *host) {
		err := h.connect(ctx, c.options)
		if err != nil && c.options.Patience > 0 {
			cancel(err) // the other machines need not be waited for
		}
		if err != nil {
			h.problems = append(h.problems, err)
		}
	})
	inspected := slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool { return h.facts == nil })
	checkNetwork(ctx, chooseAddresses(inspected), c.options)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return c.options.Preflight.report(hosts)
}

// connect connects to the host, and inspects it if it has a shell. The caller must call disconnect even after an error.
func (h *host) connect(ctx context.Context, options ConnectOptions) error {
	if h.machine.Stream != nil {
		return h.connectStream(ctx)
	}
	if err := h.login(ctx, options.Key, options.Patience); err != nil {
		return err
	}
	return h.inspect(ctx, options)
}

// sayNotes prints each note once, with the hosts that have it.
func (p Preflight) sayNotes(hosts []*host) {
	var notes []string
	having := make(map[string][]*host)
	for _, h := range hosts {
		own := h.notes
		if !p.OmitFaults {
			own = slices.Concat(own, h.lacks)
		}
		for _, note := range own {
			if having[note] = append(having[note], h); len(having[note]) == 1 {
				notes = append(notes, note)
			}
		}
	}
	for _, note := range notes {
		who := having[note][0].String()
		if len(having[note]) > 1 {
			who = strings.Join(lists.Map(having[note], func(h *host) string { return h.machine.Node }), ", ")
		}
		p.say("note: %s: %s", who, note)
	}
}

// report prints the findings. The error, which becomes the headline of a run, has only the first
// problem if all were printed.
func (p Preflight) report(hosts []*host) error {
	var problems []error
	for _, h := range hosts {
		if len(h.problems) == 0 {
			p.say("%s", h.summary())
		}
		problems = append(problems, h.problems...)
	}
	p.sayNotes(hosts)
	if len(problems) < 2 || p.Say == nil {
		return errors.Join(problems...)
	}
	for _, problem := range problems {
		p.say("problem: %v", problem)
	}
	return fmt.Errorf("the preflight found %d problems, and nothing was installed; the first: %w",
		len(problems), problems[0])
}

// inspect records the findings that concern only this host.
func (h *host) inspect(ctx context.Context, options ConnectOptions) error {
	if options.Clean { // first, because the remains take space and ports
		cleaned, err := h.clean(ctx, path.Dir(h.dir), false)
		if len(cleaned.Removed) > 0 {
			h.note("removed the remains of killed runs: %s", strings.Join(cleaned.Removed, ", "))
		}
		if err != nil {
			h.note("remove the remains of killed runs: %v", err)
		}
	}
	output, err := h.shell(ctx, "set -- "+words.SingleQuoted(h.dir)+"\n"+inspectScript)
	if err != nil {
		return h.errorf("inspect the host: %w", err)
	}
	if _, err := withTimeout(ctx, h, callLimit, h.trySessions); err != nil {
		return h.errorf("sshd does not open %d sessions on one connection (%w): raise MaxSessions in sshd_config",
			minSessions, err)
	}
	h.facts = parseFacts(output)
	if h.noise != "" {
		h.note("the login shell %s prints %.80q before each command; that output is skipped",
			h.account.one("shell"), h.noise)
	}
	if h.files, err = h.openFiles(ctx); err != nil {
		h.reject("%w", err)
	}
	h.checkDirectory(h.checkPlatform(ctx, options.Preflight) + minDataBytes)
	h.checkKernel()
	return nil
}

// trySessions opens as many sessions as a run uses.
func (h *host) trySessions(context.Context) (struct{}, error) {
	for range minSessions {
		session, err := h.newSession()
		if err != nil {
			return struct{}{}, err
		}
		defer func() { _ = session.Close() }() // unused
	}
	return struct{}{}, nil
}

// checkPlatform returns the size of the host's programs.
func (h *host) checkPlatform(ctx context.Context, p Preflight) (bytes int64) {
	var err error
	switch h.platform, err = platformOf(h.facts.one("platform")); {
	case err != nil:
	case h.platform.OS == "linux" && !h.facts.has("proc"):
		err = errors.New("/proc is not mounted, where the agent finds the node's processes")
	case p.Programs != nil:
		bytes, err = p.Programs(ctx, h.platform)
	}
	if err != nil {
		h.reject("%w", err)
	}
	if h.platform.OS != "" && h.platform.OS != "linux" {
		h.note("the system is %s, and most faults need Linux", h.platform.OS)
	}
	return bytes
}

// checkDirectory checks that the run's directory can hold and execute files of that size.
func (h *host) checkDirectory(bytes int64) {
	runs, options := path.Dir(h.dir), strings.Split(h.facts.one("options"), ",")
	switch {
	case slices.Contains(options, "ro"):
		h.reject("%s is mounted read-only: mount a writable file system at %s", h.facts.one("mount"), runs)
	case !h.facts.has("writable") && h.notRoot != "":
		h.reject("%s", h.notRoot)
	case !h.facts.has("writable"):
		h.reject("%s is not a writable directory, so %s cannot be created", h.facts.one("dir"), h.dir)
	case h.notRoot != "":
		h.note("faults of the network and of disks do not work, because %s", h.notRoot)
	}
	if slices.Contains(options, "noexec") {
		h.reject("%s is mounted with noexec, so no program runs from %s: mount a file system with exec there",
			h.facts.one("mount"), runs)
	}
	if free, known := h.freeBytes(); known && free < bytes {
		h.reject("%s has %s of free space, but the programs and the node's data need at least %s", runs,
			units.BytesSize(float64(free)), units.BytesSize(float64(bytes)))
	}
}

func (h *host) freeBytes() (bytes int64, known bool) {
	kibibytes, err := strconv.ParseInt(h.facts.one("free"), 10, 54)
	return kibibytes << 10, err == nil
}

// lacking has the consequence of each feature that inspect.sh may report as missing.
var lacking = map[string]string{
	"fuse":            "/dev/fuse is missing, so disk faults do not work: load the module fuse",
	"cgroups":         "no cgroup file system is mounted, so the freezer and the limits of tasks and I/O do not work",
	"ptrace":          "kernel.yama.ptrace_scope is 3, so clock faults do not work",
	"nf_tables":       "the kernel has no module nf_tables, so partitions and packet faults do not work",
	"nfnetlink_queue": "the kernel has no module nfnetlink_queue, so packet faults do not work",
}

// Bits of capabilities(7).
const (
	capNetAdmin = 1 << 12
	capSysAdmin = 1 << 21
)

// checkKernel notes missing features. They prevent no run: the agents' survey decides about faults.
func (h *host) checkKernel() {
	for _, feature := range h.facts["lacks"] {
		h.lacks = append(h.lacks, lacking[feature])
	}
	capabilities, err := strconv.ParseUint(h.facts.one("capabilities"), 16, 64)
	if err != nil || h.notRoot != "" {
		return
	}
	if capabilities&capNetAdmin == 0 {
		h.lacks = append(h.lacks, "root lacks CAP_NET_ADMIN, so partitions and packet faults do not work")
	}
	if capabilities&capSysAdmin == 0 {
		h.lacks = append(h.lacks, "root lacks CAP_SYS_ADMIN, so disk faults do not work")
	}
}

// summary describes a host that has passed the preflight.
func (h *host) summary() string {
	parts := []string{h.platform.String(), h.machine.User}
	if h.sudo.Load() {
		parts[1] += " with sudo"
	}
	if free, known := h.freeBytes(); known {
		parts = append(parts, units.BytesSize(float64(free))+" free")
	}
	clients := "clients connect through SSH"
	if h.direct.IsValid() {
		clients = "clients connect to " + h.direct.String()
	}
	return fmt.Sprintf("%s: %s, binds %s, %s", h, strings.Join(parts, ", "), h.bound, clients)
}
