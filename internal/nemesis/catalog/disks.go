package catalog

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// disks is the group of the storage faults.
const disks = "disk"

type FailDisk struct{}

// Kinds of the fault, and the parameter for the operations.
const (
	diskError  = "error"
	fsyncgate  = "fsyncgate"
	diskFull   = "full"
	tornWrite  = "torn"
	tornLast   = "torn-last"
	shortWrite = "short"
	flippedBit = "flip"
	slowDisk   = "slow"
	stallDisk  = "stall"

	onOperation = "on"
)

// exitKinds are the kinds under which many correct programs exit, since it would be worse to continue.
var exitKinds = []string{diskError, fsyncgate, diskFull, tornWrite, tornLast, shortWrite, flippedBit}

var diskParams = []schedule.Param{
	{
		Name: "kind", Default: diskError, Allowed: []string{
			diskError, fsyncgate, diskFull, tornWrite, tornLast, shortWrite, flippedBit, slowDisk, stallDisk,
		},
		Meaning: "error: operations fail and change nothing; fsyncgate: an fsync fails, and its data is never made " +
			"durable though later ones succeed; " +
			"full: nothing can be written or created (ENOSPC); torn: a write fails after a prefix that ends at a sector; " +
			"torn-last: all writes after a torn one fail, so it stays as a crash would leave it; " +
			"short: a write takes only a part of its bytes and reports that, as POSIX allows; " +
			"flip: reads return one wrong bit; slow: operations take longer; stall: operations block until the fault " +
			"is healed",
	},
	{
		Name: onOperation, Default: faultspec.OnFsync,
		Allowed: []string{faultspec.OnRead, faultspec.OnWrite, faultspec.OnFsync, faultspec.OnCreate},
		Meaning: "for error, slow and stall: which operations",
	},
	{
		Name: "errno", Default: "EIO", Allowed: []string{"EIO", "ENOSPC", "EROFS", "EDQUOT"},
		Meaning: "for error and fsyncgate: the error that the program gets",
	},
	{
		Name: "share", Kind: Number, Default: "1", Least: "0.001", Most: "1",
		Meaning: "the share of the operations that is affected, at random",
	},
	{
		Name: "after", Kind: Count, Default: "0", Least: "0", Most: "1000000000",
		Meaning: "how many operations succeed first",
	},
	{
		Name: "count", Kind: Count, Default: "0", Least: "0", Most: "1000000000",
		Meaning: "how many operations are affected; 0: all, but only one with fsyncgate",
	},
	{
		Name: "delay", Kind: Duration, Default: "20ms", Least: "0s", Most: "1m",
		Meaning: "for slow: how much longer each operation takes",
	},
	{
		Name: "rate", Kind: Size, Default: "0", Least: "0", Most: "1024GiB",
		Meaning: "for slow reads and writes: bytes per second; 0: no limit",
	},
	{
		Name: "files", Kind: Text, Default: "",
		Meaning: "names of files, or paths below the data directory, with * and ?; default: all",
	},
	{
		Name: "patience", Kind: Duration, Default: "3s", Least: "100ms", Most: "9s",
		Meaning: "how long the process may take to be affected; after that, without another active fault, this one did " +
			"not take effect",
	},
	{
		Name: faultspec.Restart, Default: "stuck",
		Allowed: []string{"stuck", faultspec.RestartExited, faultspec.RestartAlways},
		Meaning: "which processes healing restarts after an error. exited: only one that has exited, so any other must " +
			"rejoin by itself; stuck: also one that does not answer, and every Go program in virtual time; always: every " +
			"one. `disk-errors-need-restart` in a system file turns each value into always",
	},
}

func (FailDisk) About() About {
	return About{
		Name: "disk", Group: disks, Effect: histories.FaultEffect{SlowsStorage: true, DisturbsDisk: true},
		Meaning: "makes the disk that holds the node's data fail or slow down. Healing restarts a process that exits " +
			"because of it",
		Params:             diskParams,
		NeedsInVirtualTime: needs(faultspec.Disks, faultspec.DataDirectory), NeedsProcess: true,
		Target: schedule.Always(One), Needs: schedule.Always([]string{faultspec.Disks}),
		MayEnd: func(p Params) bool { return slices.Contains(exitKinds, p["kind"]) },
		Beyond: func(p Params) schedule.Assumption {
			if p.Is("kind", flippedBit) {
				return schedule.Assumption{
					Why:      "a read returns what was written, or an error (Raft paper, section 2: failures are not Byzantine)",
					Corrupts: true, Detectable: true,
				}
			}
			return schedule.Assumption{}
		},
		BeyondOnLoss: func(p Params) schedule.Assumption {
			if !p.Is("kind", fsyncgate) {
				return schedule.Assumption{}
			}
			return schedule.Assumption{
				Why: "an fsync that succeeds makes durable everything that was written before it: after a failed fsync a node " +
					"reads its log again, takes for durable what is not, " +
					"and loses that in the power failure (Raft paper, figure 2: persistent state)",
				Corrupts: true,
			}
		},
		Cards: []schedule.StepTemplate{
			// After a failed fsync a node may refuse to go on, but not after a failed write.
			template(Leader, KindAnd(diskError, faultspec.Restart, faultspec.RestartAlways), 1, 3),
			template(Leader, KindAnd(slowDisk, "delay", "30ms"), 2, 1),
			template(Minority, KindAnd(diskFull, faultspec.Restart, faultspec.RestartExited), 3, 3),
			template(Leader, KindOf(tornWrite), 3, 3),
			template(One, KindAnd(shortWrite, "share", "0.2"), 3, 3),
			template(Leader, KindOf(stallDisk), 3, 3),
			template(All, KindAnd(slowDisk, "delay", "5ms"), 3, 1),
			template(Minority, KindAnd(diskError, onOperation, faultspec.OnWrite, faultspec.Restart, faultspec.RestartExited),
				3, 3),
		},
	}
}

func (FailDisk) Plan(scene Scene) (Planned, error) {
	p := scene.Params
	rules := diskRules(scene.ID, p)
	if wrong := faultspec.ValidateRules(rules); wrong != nil {
		return Planned{}, &schedule.Error{
			Key: "params", Value: p["kind"], Allowed: "parameters that go together: " + wrong.Error(),
		}
	}
	what := p["kind"]
	if slices.Contains([]string{diskError, slowDisk, stallDisk}, what) {
		what += " on " + p[onOperation]
	}
	planned := Planned{Nodes: scene.Targets, Disk: rules, Detail: what + " at " + strings.Join(scene.Targets, " ")}
	if p.Is("kind", stallDisk) || slices.Contains(exitKinds, p["kind"]) {
		planned.Down = scene.Targets
	}
	return planned, nil
}

// diskRules returns what a step does to a disk. The IDs of the rules begin with that of the step.
func diskRules(id int, p Params) []faultspec.Rule {
	rule := faultspec.Rule{
		On: p[onOperation], Effect: faultspec.EffectError, Errno: p["errno"], Files: p["files"],
		Probability: p.Number("share"), After: p.Count("after"), Count: p.Count("count"),
	}
	ons := []string{rule.On}
	switch p["kind"] {
	case fsyncgate:
		ons = []string{faultspec.OnFsync}
		rule.Effect = faultspec.EffectLose
		rule.Count = max(rule.Count, 1)
	case diskFull:
		ons = []string{faultspec.OnWrite, faultspec.OnCreate}
		rule.Errno = "ENOSPC"
	case tornWrite, tornLast:
		ons = []string{faultspec.OnWrite}
		rule.Effect = faultspec.EffectTorn
		rule.Final = p.Is("kind", tornLast)
	case shortWrite:
		ons = []string{faultspec.OnWrite}
		rule.Effect = faultspec.EffectShort
	case flippedBit:
		ons = []string{faultspec.OnRead}
		rule.Effect = faultspec.EffectFlip
	case slowDisk:
		rule.Effect = faultspec.EffectDelay
		rule.Delay = p.Duration("delay")
		rule.Rate = p.Size("rate")
	case stallDisk:
		rule.Effect = faultspec.EffectStall
	}
	rules := make([]faultspec.Rule, len(ons))
	for i, on := range ons {
		rules[i] = rule
		rules[i].On = on
		rules[i].ID = fmt.Sprintf("%d/%s", id, on)
	}
	return rules
}

// The parameter of the faults that lose what was not synced, and its value for none.
const (
	LostWrites = "lost"
	NoneLost   = "none"
)

const lostMeaning = "what happens to writes that were not synced. all: every write is lost; prefix: of each file a " +
	"random prefix of the writes survives, the last one torn at a sector; " +
	"pages: each 4 KiB page survives or not, at random. Names that were created, removed or changed and not synced are " +
	"undone too"

type FailPower struct{}

func (FailPower) About() About {
	lose := func(mode string) map[string]string { return map[string]string{LostWrites: mode} }
	return About{
		Name: "power-failure", Group: disks, Effect: staysDown, Crashes: true,
		Meaning: "cuts the power: it kills the process, undoes what it had not synced, and restarts it at the end",
		Params: []schedule.Param{
			{
				Name: LostWrites, Default: faultspec.PowerAll,
				Allowed: []string{faultspec.PowerAll, faultspec.PowerPrefix, faultspec.PowerPages},
				Meaning: lostMeaning,
			},
		},
		NeedsInVirtualTime: needs(), // without a data directory it affects the whole directory of the node
		Target:             schedule.Always(All), Needs: schedule.Always([]string{faultspec.Disks}),
		LosesUnsynced: schedule.Always(true),
		Cards: []schedule.StepTemplate{
			template(All, lose(faultspec.PowerAll), 1, 1), template(Minority, lose(faultspec.PowerPages), 2, 3),
			template(Leader, lose(faultspec.PowerPrefix), 3, 1), template(Majority, lose(faultspec.PowerPrefix), 3, 3),
			template(All, lose(faultspec.PowerPages), 3, 1),
		},
	}
}

func (FailPower) Plan(scene Scene) (Planned, error) { return planDown(scene) }

type KillAtWrite struct{}

func (KillAtWrite) About() About {
	return About{
		Name: "kill-at", Group: disks,
		Effect: histories.FaultEffect{
			Process: histories.ProcessEnded, TakesLeader: true, Silences: true, WaitsForWrite: true,
		},
		Meaning: "kills the process at a chosen fsync or write, and by default cuts the power too. The process dies " +
			"before its Nth fsync has an effect, at its Nth write, or at the write that would reach a number of " +
			"bytes. With lost=none the power stays on. The process is restarted at the end",
		Params: []schedule.Param{
			{
				Name: "fsyncs", Kind: Count, Default: "1", Least: "0", Most: "1000000000",
				Meaning: "the fsync at which it dies, counted from the beginning of the step; 0: none",
			},
			{
				Name: "writes", Kind: Count, Default: "0", Least: "0", Most: "1000000000",
				Meaning: "the write or truncation before which it dies, counted likewise; 0: none",
			},
			{
				Name: "bytes", Kind: Size, Default: "0", Least: "0", Most: "1024GiB",
				Meaning: "the number of written bytes at which it dies, counted likewise; 0: none",
			},
			{
				Name: LostWrites, Default: faultspec.PowerAll, Allowed: []string{
					NoneLost, faultspec.PowerAll, faultspec.PowerPrefix, faultspec.PowerPages,
				},
				Meaning: "none: only the process dies, not its machine; otherwise " + lostMeaning,
			},
			{
				Name: "patience", Kind: Duration, Default: "3s", Least: "100ms", Most: "4s",
				Meaning: "how long to wait for that fsync or write; without it the fault did not take effect",
			},
		},
		NeedsInVirtualTime: needs(faultspec.Disks, faultspec.KillPoints, faultspec.DataDirectory), NeedsProcess: true,
		Target: schedule.Always(Leader), Needs: schedule.Always([]string{faultspec.Disks}),
		LosesUnsynced: func(p Params) bool { return !p.Is(LostWrites, NoneLost) },
		Cards: []schedule.StepTemplate{
			// a few operations a second reach both in time
			template(Leader, nil, 2, 1), template(Follower, map[string]string{"fsyncs": "5"}, 3, 3),
			template(Leader, map[string]string{"fsyncs": "0", "bytes": "512", LostWrites: faultspec.PowerPrefix}, 3, 3),
		},
	}
}

func (KillAtWrite) Plan(scene Scene) (Planned, error) {
	if scene.Params.Count("fsyncs") == 0 && scene.Params.Size("bytes") == 0 && scene.Params.Count("writes") == 0 {
		return Planned{}, &schedule.Error{
			Key: "params.fsyncs", Value: "0", Allowed: "more than 0, or bytes or writes more than 0",
		}
	}
	planned, err := planDown(scene)
	at := "fsync " + scene.Params["fsyncs"]
	if scene.Params.Count("fsyncs") == 0 {
		at = scene.Params["bytes"] + " bytes"
	}
	if scene.Params.Count("writes") > 0 {
		at = "write " + scene.Params["writes"]
	}
	planned.Detail += " at " + at
	return planned, err
}

type DamageFiles struct{}

// SwapFiles is the kind that restores older files.
const SwapFiles = faultspec.DamageSwap

func (DamageFiles) About() About {
	return About{
		Name: "file", Group: disks,
		Effect: histories.FaultEffect{Process: histories.ProcessEnded, TakesLeader: true, ChangesFiles: true},
		Meaning: "kills the process, damages its files, and restarts it, as after bit rot or the restore of an old " +
			"backup. A process that refuses to run gets its files back at the end, and is restarted",
		Params: []schedule.Param{
			{
				Name: "kind", Default: faultspec.DamageFlip,
				Allowed: []string{faultspec.DamageFlip, faultspec.DamageTruncate, SwapFiles},
				Meaning: "flip: one bit of one file changes, with the same chance for each kind of file, and often near its " +
					"beginning or end; truncate: the end of one file is lost; swap: all files are as they were some time ago",
			},
			{Name: "bytes", Kind: Size, Default: "512", Least: "1", Most: "1024GiB", Meaning: "for truncate: how many are lost"},
			{
				Name: "age", Kind: Duration, Default: "1s", Least: "1ms", Most: "9s",
				Meaning: "for swap: how much older the files are",
			},
			{
				Name: "files", Kind: Text, Default: "",
				Meaning: "names of files, or paths below the data directory, with * and ?; default: all",
			},
		},
		NeedsInVirtualTime: func(p Params) []string {
			if p.Is("kind", faultspec.DamageFlip) {
				return []string{faultspec.BitFlips, faultspec.DataDirectory}
			}
			return []string{faultspec.DataFiles, faultspec.DataDirectory}
		},
		Target: schedule.Always(One), Needs: schedule.Always([]string{faultspec.DataFiles}),
		MayEnd: schedule.Always(true),
		Beyond: func(p Params) schedule.Assumption {
			// An older state is consistent. Of a damaged file, anything may be read.
			return schedule.Assumption{
				Why:      "what was made durable stays durable (Raft paper, figure 2: persistent state)",
				Corrupts: !p.Is("kind", SwapFiles), Detectable: p.Is("kind", faultspec.DamageFlip),
			}
		},
	}
}

func (DamageFiles) Plan(scene Scene) (Planned, error) {
	planned, err := planDown(scene)
	planned.Detail = scene.Params["kind"] + " at " + strings.Join(scene.Targets, " ")
	return planned, err
}

var rejoinParam = schedule.Param{
	Name: faultspec.Rejoin, Default: "optional", Allowed: []string{"optional", faultspec.RejoinRequired},
	Meaning: "required: a node without its data must run and join the cluster again, and never gets its files back. " +
		"`survives: [empty-node]` in a system file sets this for steps on one node",
}

type Amnesia struct{}

func (Amnesia) About() About {
	return About{
		Name: "amnesia", Group: "kill", Effect: killed, WipesData: schedule.Always(true),
		Meaning: "kills the process and restarts it with an empty disk, under its old name: a machine that was replaced " +
			"without a change of the members. " +
			"A process that refuses to run gets its files back at the end, and is restarted",
		Params:             []schedule.Param{rejoinParam},
		NeedsInVirtualTime: needs(faultspec.DataFiles, faultspec.DataDirectory),
		Target:             schedule.Always(One), Needs: schedule.Always([]string{faultspec.DataFiles}),
		MayEnd: func(p Params) bool { return !faultspec.MustRejoin(p) },
		Beyond: schedule.Always(schedule.Assumption{Why: "a node that comes back under its old name remembers its " +
			"votes and its log (Raft paper, figure 2: persistent state); " +
			"replacing a node takes a change of the members"}),
	}
}

func (Amnesia) Plan(scene Scene) (Planned, error) { return planDown(scene) }
