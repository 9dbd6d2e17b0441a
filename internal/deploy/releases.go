package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/systems"
)

// releases are the releases of the system on the nodes: the first one, and those to which steps of the schedule upgrade
// them. Each has a directory for its files, and all use the same data.
type releases struct {
	d         *Deployment
	installed map[string]*installedRelease // by name; "" is the first

	mu    sync.Mutex
	nodes map[string]nodeRelease
}

type installedRelease struct {
	system  systems.System
	can     systems.Capabilities
	dir     string   // of its files, below the host's directory
	names   []string // the first elements of the files' paths
	version string   // as its program reports it; empty: unknown
}

// nodeRelease is the release in which a node is started.
type nodeRelease struct {
	name   string
	proved bool // it has served in it
}

// installReleases builds the releases to which the schedule upgrades the nodes, and copies them to the hosts.
func (d *Deployment) installReleases(ctx context.Context) error {
	names := ReleasesIn(d.schedule)
	if d.finalUpgrade() != nil {
		names = []string{d.plan.FinalUpgrade()}
	}
	if len(names) == 0 {
		return nil
	}
	r := &releases{d: d, installed: make(map[string]*installedRelease), nodes: make(map[string]nodeRelease)}
	first, firstFiles, err := newInstalled(ctx, d.System, "")
	if err != nil {
		return err
	}
	r.installed[""] = first
	for i, name := range names {
		system, err := d.plan.MakeRelease(name)(ctx, clusters.Platform{})
		if err != nil {
			return fmt.Errorf("prepare the release %s: %w", name, err)
		}
		release, files, err := newInstalled(ctx, system, path.Join(releasesDir, strconv.Itoa(i+1)))
		if err != nil {
			return fmt.Errorf("prepare the release %s: %w", name, err)
		}
		r.installed[name] = release
		if release.can.UseCommands != nil {
			release.can.UseCommands(d.output)
		}
		if d.Can.ExpectRelease != nil {
			d.Can.ExpectRelease(release.version)
		}
		if err := r.compare(name, firstFiles, files); err != nil {
			return err
		}
		for i := range files {
			files[i].Name = path.Join(release.dir, files[i].Name)
		}
		installer := d.plan.newInstaller(d.plan.MakeRelease(name))
		if err := d.everyNode(ctx, func(ctx context.Context, node string) error {
			return installer.CopyTo(ctx, d.Cluster.Host(node), files)
		}); err != nil {
			return fmt.Errorf("install the release %s: %w", name, err)
		}
	}
	d.releases = r
	d.built = time.Now()
	return nil
}

// finalUpgrade returns the hook Upgrade of the phases, or nil.
func (d *Deployment) finalUpgrade() func(node string) {
	if d.plan.FinalUpgrade() == "" || d.schedule.Uses(plans.UpgradeFault) {
		return nil
	}
	return func(node string) { d.releases.Use(node, d.plan.FinalUpgrade()) }
}

// releasesDir has a directory for each release but the first, below the host's directory.
const releasesDir = "releases"

// newInstalled returns a release, and its files.
func newInstalled(ctx context.Context, system systems.System, dir string) (*installedRelease, []clusters.File, error) {
	files, err := system.Files(ctx)
	if err != nil {
		return nil, nil, err
	}
	release := &installedRelease{system: system, can: systems.CapabilitiesOf(system), dir: dir}
	for _, file := range files {
		name, _, _ := strings.Cut(path.Clean(file.Name), "/")
		release.names = lists.AppendNew(release.names, name)
	}
	if release.can.Version != nil {
		if release.version, err = release.can.Version(ctx); err != nil {
			return nil, nil, err
		}
	}
	return release, files, nil
}

// compare returns an error if a release does not differ from the first one, so that an upgrade would test nothing.
func (r *releases) compare(name string, first, other []clusters.File) error {
	node := r.d.Cluster.Nodes()[0]
	before := r.process(node, "")
	if data := r.process(node, name).Data; data != before.Data {
		return fmt.Errorf("the release %s has its data in %q, the first one in %q: an upgrade would lose it", name, data,
			before.Data)
	}
	if len(other) > 0 && reflect.DeepEqual(before.Argv, r.process(node, name).Argv) {
		return fmt.Errorf("the release %s starts with the command line of the first one, %q, which names none of its files: "+
			"name them by {{.Dir}}", name, before.Argv)
	}
	if plain := r.d.prepare(r.installed[name].system.Process(r.d.Cluster, node)); !reflect.DeepEqual(plain, before) {
		return nil // it is started in another way
	}
	hasSameName := func(a, b clusters.File) bool { return a.Name == b.Name }
	if !slices.EqualFunc(first, other, hasSameName) {
		return nil
	}
	for i := range first {
		old, oldErr := files.Checksum(first[i].Local)
		next, nextErr := files.Checksum(other[i].Local)
		if err := cmp.Or(oldErr, nextErr); err != nil || old != next {
			return err
		}
	}
	return fmt.Errorf("the release %s is the program that the nodes run already: an upgrade to it would test nothing",
		name)
}

// Use decides in which release a node is started from now on.
func (r *releases) Use(node, release string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.nodes[node] = nodeRelease{name: release}
}

func (r *releases) of(node string) nodeRelease {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.nodes[node]
}

// Process returns how to start a node in its release.
func (r *releases) Process(node string) clusters.Process { return r.process(node, r.of(node).name) }

func (r *releases) process(node, release string) clusters.Process {
	in := r.installed[release]
	return r.d.prepare(in.relocate(in.system.Process(r.d.Cluster, node), r.d.Cluster.Host(node).Dir()))
}

// relocate lets a process use the files of the release. An argument with the relative path of a file counts if it
// cannot be something else, such as a name.
func (in *installedRelease) relocate(process clusters.Process, dir string) clusters.Process {
	if in.dir == "" || len(in.names) == 0 {
		return process
	}
	names := "(" + lists.Join(in.names, "|", regexp.QuoteMeta) + `)($|[^\w.-])`
	absolute := regexp.MustCompile(regexp.QuoteMeta(dir+"/") + names)
	relative := regexp.MustCompile(`^(?:\./)?` + names)
	to := path.Join(dir, in.dir) + "/${1}${2}"
	replace := func(texts []string) []string {
		replaced := slices.Clone(texts)
		for i, text := range replaced {
			if i > 0 && strings.ContainsAny(text, "./") {
				text = relative.ReplaceAllString(text, to)
			}
			replaced[i] = absolute.ReplaceAllString(text, to)
		}
		return replaced
	}
	process.Argv, process.Env, process.Stop.Argv = replace(process.Argv), replace(process.Env), replace(process.Stop.Argv)
	return process
}

// joining returns how to start a node that joins the cluster, in its release. The adapter of another release must have
// seen the members before.
func (r *releases) joining(node, through string) clusters.Process {
	in := r.installed[r.of(node).name]
	if in.dir != "" {
		ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
		defer cancel()
		_, _ = in.can.Membership.Members(ctx, r.d.Cluster, through) // without an answer the node exits, and is restarted
	}
	return r.d.prepare(in.relocate(in.can.Membership.Joining(r.d.Cluster, node, through), r.d.Cluster.Host(node).Dir()))
}

// Prove asks the agent which program a node runs, and the node for its release if the system reports that.
func (r *releases) Prove(ctx context.Context, node string) (string, error) {
	in := r.installed[r.of(node).name]
	dir := r.d.Cluster.Host(node).Dir() + "/"
	reply, err := control.Call(ctx, r.d.Controller, node, agent.Running{Process: r.Process(node).Name})
	switch {
	case err != nil:
		return "", err
	case reply.Pid == 0:
		return "", fmt.Errorf("%s: its process has ended", node)
	}
	// An interpreter, or a program that a script starts, is elsewhere.
	if file, own := strings.CutPrefix(reply.Program, dir); own &&
		strings.HasPrefix(file, releasesDir+"/") != (in.dir != "") {
		return "", fmt.Errorf("%s still runs the program %s: the upgrade had no effect", node, file)
	}
	line := fmt.Sprintf("%s: pid %d runs %s", node, reply.Pid, strings.TrimPrefix(reply.Program, dir))
	if in.can.Release != nil {
		version, err := in.can.Release(ctx, r.d.Cluster, node)
		if err != nil {
			return "", fmt.Errorf("ask %s for its release: %w", node, err)
		}
		if !strings.Contains(in.version, version) {
			program, _, _ := strings.Cut(in.version, "\n")
			return "", fmt.Errorf("%s reports the release %s after its restart, but its program is %s", node, version, program)
		}
		line += ", and reports the release " + version
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.nodes[node] = nodeRelease{name: r.nodes[node].name, proved: true}
	return line, nil
}

// PrepareReturn prepares the return to the first release, if the system supports that.
func (r *releases) PrepareReturn(ctx context.Context) error {
	first := r.installed[""]
	if first.can.Downgrade == nil {
		return errors.New(r.d.System.Name() + " supports no downgrade")
	}
	return first.can.Downgrade(ctx, r.d.Cluster)
}

// starting returns the release in which a node was started and has not served yet; "" for none.
func (r *releases) starting(node string) string {
	if r == nil {
		return ""
	}
	if at := r.of(node); !at.proved {
		return at.name
	}
	return ""
}

// forNemesis returns nil if there is only one release.
func (r *releases) forNemesis() nemesis.Releases {
	if r == nil {
		return nil
	}
	return r
}

// ReleasesIn returns the releases to which the steps of a schedule upgrade the nodes.
func ReleasesIn(planned nemesis.Schedule) (names []string) {
	for _, step := range planned.Steps {
		if to := step.Params["to"]; step.Fault == plans.UpgradeFault && !slices.Contains(names, to) {
			names = append(names, to)
		}
	}
	return names
}
