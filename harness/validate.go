package harness

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/platform"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/clusters/ssh"
	"github.com/capsize-raft/capsize/internal/clusters/ssh/openssh"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// Validate returns a [UsageError] for the first value of the plan that no run can use.
func Validate(p *Plan) error { return RunOptions{}.Validate(*p) }

// Validate is like [Validate], with the faults of these options.
func (o RunOptions) Validate(plan Plan) error {
	_, err := o.validate(plan)
	return err
}

// validate resolves a plan, and validates it with the faults of these options.
func (o RunOptions) validate(plan Plan) (*resolvedPlan, error) {
	p, err := resolveToRun(&plan)
	if err != nil {
		return nil, err
	}
	return p, o.validateResolved(p)
}

// resolveToRun is [resolve] for a plan whose system must be known, and whose nodes must be possible.
func resolveToRun(p *Plan) (*resolvedPlan, error) {
	if err := cmp.Or(validateSystemName(p), validateCluster(p)); err != nil {
		return nil, err
	}
	return resolve(*p)
}

func (o RunOptions) validateResolved(p *resolvedPlan) error {
	validateFaults := p.validateNemesis
	if o.Faults != nil {
		validateFaults = func() error {
			_, err := o.faults(p)
			return err
		}
	}
	for _, validate := range []func() error{
		p.validateName, p.validateSystem, func() error { return runnerOf(&p.Plan).validate(p) },
		p.validateSettings, p.validateKnown, p.validateGroups, p.validateClients, validateFaults, p.validateLimits,
		func() error { return validateChecks(&p.Plan) }, p.validateLoad, p.validateImage, p.validateSystemFile,
		p.validateCopy,
	} {
		if err := validate(); err != nil {
			return err
		}
	}
	return nil
}

// checkPlatform returns a [UsageError] if this operating system cannot start the cluster of the plan.
func (p *resolvedPlan) checkPlatform() error {
	if refusal := platform.Refusal(runtime.GOOS, p.Cluster, []string{"checker", "run"}); refusal != "" {
		return &UsageError{Reason: refusal}
	}
	return nil
}

func validateSystemName(p *Plan) error {
	_, known := systemsByName.find(p.System)
	switch {
	case p.HasSystemFile() && p.System != plankey.SystemOfFile:
		return InvalidValue("system-file", p.SystemFile, "one system, but "+p.System+" is selected too")
	case !known:
		return InvalidValue("system", p.System,
			"a system file, such as mine.yaml, or one of "+choices(p.System, Systems()))
	}
	return nil
}

func (p *resolvedPlan) validateSystem() error {
	switch system := p.system; {
	case len(p.NodeArgs) > 0 && !system.Arguments:
		return InvalidValue("node-args", strings.Join(p.NodeArgs, ","),
			"none: "+p.system.title+" takes no further arguments")
	case p.SystemVersion != "" && p.NodeBinary != "":
		return InvalidValue("system-version", p.SystemVersion, "either a version or --node-binary")
	case p.SystemVersion != "" && system.Version == nil:
		return InvalidValue("system-version", p.SystemVersion, "none: "+p.system.title+" has no versions")
	case p.SystemVersion != "":
		if err := system.Version(p.SystemVersion); err != nil {
			return invalid("system-version", p.SystemVersion, err.Error())
		}
	}
	for _, variable := range p.NodeEnv {
		if name, _, ok := strings.Cut(variable, "="); !ok || name == "" {
			return InvalidValue("node-env", variable, "NAME=VALUE")
		}
	}
	return nil
}

const maxNodes = 25

// validateName rejects a name that cannot be an element of a path and a part of a container's name.
func (p *resolvedPlan) validateName() error {
	if files.SafeName(p.Name, "._-", '_') != p.Name || strings.HasPrefix(p.Name, ".") || len(p.Name) > 100 {
		return InvalidValue("name", p.Name,
			"letters, digits, dots, dashes and underscores, without a dot at the start (it becomes a directory)")
	}
	return nil
}

func validateCluster(p *Plan) error {
	if p.Nodes < 1 || p.Nodes > maxNodes {
		return InvalidValue("nodes", p.Nodes, fmt.Sprintf("1 to %d", maxNodes))
	}
	if p.BasePort != 0 && (p.BasePort < 1024 || p.BasePort > 65000) {
		return InvalidValue("base-port", p.BasePort, "a port from 1024 to 65000, or 0 for free ports")
	}
	if p.ProbePort != 0 && (p.ProbePort < 1024 || p.ProbePort > 65535) {
		return InvalidValue("probe-port", p.ProbePort, "a port from 1024 to 65535")
	}
	if err := oneOf("kube-privileges", p.KubePrivileges, deploy.KubePrivileges); err != nil && p.KubePrivileges != "" {
		return err
	}
	if p.Cluster != "ssh" && len(p.Hosts) > 0 {
		return InvalidValue("hosts", strings.Join(p.Hosts, ","), "--cluster ssh, or no hosts")
	}
	if p.Cluster == "ssh" && len(p.Hosts) == 0 {
		return InvalidValue("hosts", "", ssh.HostSyntax+" of each node, separated by commas, with --cluster ssh")
	}
	for _, host := range p.Hosts {
		if err := ssh.CheckHost(host); err != nil {
			return invalid("hosts", host, err.Error())
		}
	}
	for key, path := range map[string]string{
		"node-binary": p.NodeBinary, "agent-binary": p.AgentBinary, "schedule": p.Schedule, "ssh-key": p.SSHKey,
		"ssh-known-hosts": p.SSHKnownHosts, "ssh-config": p.SSHConfig,
	} {
		if path == "" || (key == "ssh-config" && path == openssh.NoConfig) {
			continue
		}
		if info, err := os.Stat(path); err != nil || info.IsDir() {
			return InvalidValue(key, path, "an existing file")
		}
	}
	return nil
}

func (p *resolvedPlan) validateClients() error {
	if err := oneOf("workload", p.Workload, Workloads()); err != nil {
		return err
	}
	if p.Concurrency < 1 || p.Concurrency > 1000 {
		return InvalidValue("concurrency", p.Concurrency, "1 to 1000 clients")
	}
	if p.Rate < 0 || p.Rate > 1e6 {
		return InvalidValue("rate", p.Rate, "up to 1000000 operations per second, or 0 for no limit")
	}
	if err := oneOf("load", p.Load, loads); err != nil {
		return err
	}
	if p.Load == plans.Ramp && p.Rate == 0 {
		return InvalidValue("load", p.Load, "a --rate above 0 to ramp up to")
	}
	if p.Keys < 1 || p.Keys > 10000 {
		return InvalidValue("keys", p.Keys, "1 to 10000 keys")
	}
	if p.OpsPerKey < 10 || p.OpsPerKey > 1_000_000 {
		return InvalidValue("ops-per-key", p.OpsPerKey, "10 to 1000000 operations")
	}
	workload, err := p.makeWorkload()
	if err != nil {
		return err
	}
	client, err := p.client()
	if err != nil {
		return err
	}
	if p.Deletes && !p.canDelete() {
		return InvalidValue("deletes", p.Deletes, "false, because the clients of "+p.system.title+
			" do not delete keys (client.delete in a system file)")
	}
	if err := workloads.Fits(workload, client); err != nil {
		return invalid("workload", p.Workload, p.unsupported(client, err))
	}
	return cmp.Or(checkDuration("op-timeout", p.OpTimeout, time.Minute),
		checkDuration("time-limit", p.TimeLimit, 24*time.Hour))
}

func (p *resolvedPlan) validateNemesis() error {
	if len(p.Nemesis) > 1 && slices.Contains(p.Nemesis, "none") {
		return InvalidValue("nemesis", strings.Join(p.Nemesis, ","), `"none" alone, or faults`)
	}
	if err := p.validateUpgrade(); err != nil {
		return err
	}
	if p.Schedule != "" {
		_, err := p.faults()
		return err
	}
	if p.Faultless() {
		return nil
	}
	for _, name := range p.Nemesis {
		if len(schedule.FaultsIn(name)) == 0 {
			return InvalidValue("nemesis", name, "fault groups ("+strings.Join(schedule.Groups(), ", ")+
				"), single faults or scenarios (see checker faults) or none")
		}
	}
	least := 3
	if p.system.isExercise {
		least = 2 // such nodes may need no quorum
	}
	if p.Nodes < least && slices.Contains(p.Nemesis, "partition") {
		return InvalidValue("nodes", p.Nodes, fmt.Sprint("at least ", least)+
			" for partitions; choose other faults with --nemesis pause,kill, or --nemesis none")
	}
	if p.TimeLimit < 5*time.Second {
		return InvalidValue("time-limit", p.TimeLimit, "at least 5s, which one fault needs, or --nemesis none")
	}
	if p.OutageLimit < 0 || p.OutageLimit > time.Hour {
		return InvalidValue("outage-limit", p.OutageLimit, "a duration up to 1h, or 0 for no limit")
	}
	if _, err := p.faults(); err != nil {
		return err
	}
	return checkDuration("nemesis-interval", p.NemesisInterval, time.Hour)
}

// maxLinkDelay keeps a round trip well below the shortest usual election timeout, 150 ms.
const maxLinkDelay = 25 * time.Millisecond

// maxMaelstromLinkDelay allows for Maelstrom's exercises, most of which have no elections. A message still crosses a
// line of 25 nodes within the time in which their copies must converge.
const maxMaelstromLinkDelay = 250 * time.Millisecond

func (p *resolvedPlan) validateLimits() error {
	longest := maxLinkDelay
	if p.System == "maelstrom" {
		longest = maxMaelstromLinkDelay
	}
	if p.LinkDelay < 0 || p.LinkDelay > longest {
		return InvalidValue("link-delay", p.LinkDelay,
			"a duration up to "+longest.String()+"; for a longer delay use the fault packet")
	}
	if p.Hold < 0 || p.Hold > 24*time.Hour {
		return InvalidValue("hold", p.Hold, "a duration up to 24h, or 0")
	}
	if p.Hold > 0 && !p.StopOnViolation {
		return InvalidValue("hold", p.Hold, "--stop-on-violation, which ends the run at the violation")
	}
	return checkDuration("ready-limit", p.ReadyLimit, time.Hour)
}

// validateChecks validates the values that decide the verdict of a recorded run.
func validateChecks(p *Plan) error {
	if _, _, err := logPatterns(p); err != nil {
		return err
	}
	for _, fault := range p.ProbeFaults {
		if err := oneOf("probe-faults", fault, faultspec.ProbeFaults()); err != nil {
			return err
		}
	}
	if p.MinOK < 1 {
		return InvalidValue("min-ok", p.MinOK, "at least 1, since a run without operations tests nothing")
	}
	if p.CheckMemory < 64<<20 {
		return InvalidValue("check-memory", p.CheckMemory, "at least 64MiB")
	}
	return cmp.Or(checkLimit("serve-within", p.ServeWithin), checkLimit("election-limit", p.ElectionLimit),
		checkDuration("recovery-limit", p.RecoveryLimit, time.Hour),
		checkDuration("check-timeout", p.CheckTimeout, 24*time.Hour))
}

func logPatterns(p *Plan) (pattern, ignore *regexp.Regexp, err error) {
	if pattern, err = compilePattern("log-pattern", p.LogPattern); err == nil {
		ignore, err = compilePattern("log-ignore", p.LogIgnore)
	}
	return pattern, ignore, err
}

// compilePattern compiles the regular expression of a key. It returns nil for an empty one.
func compilePattern(key, text string) (*regexp.Regexp, error) {
	if text == "" {
		return nil, nil
	}
	pattern, err := regexp.Compile(secrets.HiddenPattern(text))
	if err != nil {
		return nil, InvalidValue(key, text, fmt.Sprintf("a regular expression (%v)", err))
	}
	return pattern, nil
}

func oneOf(key, value string, accepted []string) error {
	if slices.Contains(accepted, value) {
		return nil
	}
	return InvalidValue(key, value, "one of "+choices(value, accepted))
}

// choices lists the accepted values, and suggests the one that a mistyped value is close to.
func choices(value string, accepted []string) string {
	list := strings.Join(accepted, ", ")
	if nearest, found := mistakes.Nearest(strings.ToLower(value), accepted); found {
		return list + "; did you mean " + nearest + "?"
	}
	return list
}

func checkDuration(key string, value, most time.Duration) error {
	if value <= 0 || value > most {
		return InvalidValue(key, value, fmt.Sprintf("more than 0 and at most %s, such as 30s or 2m", most))
	}
	return nil
}

// checkLimit accepts a duration, [plans.NoLimit] or nothing.
func checkLimit(key, value string) error {
	if _, err := systems.ParseServeWithin(cmp.Or(value, plans.NoLimit)); err != nil {
		return invalid(key, value, err.Error())
	}
	return nil
}
