// Package excuses has the table that decides whether a finding counts against the system.
//
// [ApplyExcuses] gives each finding the first row that covers it. A row declares its ground and no verdict, so a guess
// cannot make a run valid. docs/checkers.md prints the table.
//
// To add an excuse, write a method of [Excuser] with its counter-example above it, list it in the table, and add a case
// in which it applies and one in which it does not to cases_test.go.
package excuses

import (
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/windows"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
)

// row is a row of the table of excuses.
type row struct {
	// excuse has the name of the row and its ground, from which the verdict follows.
	excuse  grounds.Excuse
	classes []checkers.Class
	// reason returns why the row covers a finding of one of its classes, or "" if it does not. The comment of each such
	// function describes a bug that looks like the excused behaviour, and says why the row does not let it pass.
	reason func(*Excuser, *checkers.Finding) string
	// allowsExit is set if the reason names a fault, and continues the words "a process may exit".
	allowsExit bool

	// isDoubt is set if the reason comes from a [grounds.Doubt], whose author has worded the advice for its case.
	isDoubt bool
	// what describes the findings that the row covers, for docs/checkers.md.
	what string
}

// verdict returns what a finding counts as if the row covers it.
func (r row) verdict() checkers.Verdict {
	if r.excuse.Ground().Suffices() {
		return checkers.Valid
	}
	return checkers.Unknown
}

var (
	onlySafety   = []checkers.Class{checkers.ClassSafety}
	onlyCrash    = []checkers.Class{checkers.ClassCrash}
	onlyLiveness = []checkers.Class{checkers.ClassLiveness}
	notSafety    = []checkers.Class{checkers.ClassLiveness, checkers.ClassCrash}
	everyClass   = []checkers.Class{checkers.ClassSafety, checkers.ClassLiveness, checkers.ClassCrash}
)

// table is the table of excuses. The first row that covers a finding applies, and a finding that no row covers
// counts against the system.
var table = []row{
	{
		excuse:  grounds.ByGuess("keyless-group", "let the clients use a key of every group"),
		classes: onlyLiveness, reason: (*Excuser).keylessGroup,
		what: "A Raft group has no leader after healing. The group may be waiting for a request before it elects one, " +
			"but Capsize cannot send a request, because it knows no key of that group.",
	},
	{
		excuse:  grounds.ByGuess("unasked-node", "run the test again"),
		classes: onlySafety, reason: (*Excuser).unaskedNode,
		what: "No node shows a requested change of the members, but Capsize has lost a host and could not ask the " +
			"node there.",
	},
	{
		excuse:  grounds.ByStatement("log-ignore"),
		classes: []checkers.Class{checkers.ClassSafety, checkers.ClassCrash}, reason: (*Excuser).ignoredLine,
		what: "`--log-ignore` matches a log line that would be a violation. If the process exits, the exit is not " +
			"excused.",
	},
	{
		excuse:  grounds.ByFact("injected-error"),
		classes: onlyCrash, reason: (*Excuser).injectedError, allowsExit: true,
		what: "A process stops because of an error that an active fault injects. If its output names the error, the " +
			"process may stop up to 2 s after healing. If its crash or its last line does, it may stop at any time.",
	},
	{
		excuse:  grounds.ByFact("watchdog"),
		classes: onlyCrash, reason: (*Excuser).watchdog, allowsExit: true,
		what: "The watchdog of a process ends it while a fault stalls its disk.",
	},
	{
		excuse:  grounds.ByFact("removal"),
		classes: onlyCrash, reason: (*Excuser).removal, allowsExit: true,
		what: "A removed node exits with status 0 before the fault is healed. If Capsize gave up waiting for the " +
			"change of the members, the node may also exit later.",
	},
	{
		excuse:  grounds.ByStatement("join-error"),
		classes: onlyCrash, reason: (*Excuser).joinError, allowsExit: true,
		what: "A node that was removed and has not answered since exits with an error that matches `members.exits` " +
			"(in Go, `JoinErrors`).",
	},
	{
		excuse:  grounds.ByFact("lost-connection"),
		classes: onlyCrash, reason: (*Excuser).lostConnection,
		what: "The death of a thread is excused if its error clearly means a lost connection, and if it follows a " +
			"fault or a request that a client has given up. An exit of the whole process is not excused.",
	},
	{
		excuse:  grounds.ByFact("ended-lease"),
		classes: onlySafety, reason: (*Excuser).endedLease,
		what: "A lock with a stated lease gets a second holder while a fault changes a clock.",
	},
	{
		excuse:  grounds.ByFact("exact-trace"),
		classes: onlySafety, reason: (*Excuser).exactTrace,
		what: "The nodes' statuses seem to violate an invariant, but the complete traces of all nodes show that " +
			"it holds.",
	},
	{
		excuse:  grounds.ByGuess("lost-host", "run the test again"),
		classes: notSafety, reason: (*Excuser).lostHost,
		what: "Capsize has lost contact with a host, with its agent there, or with the file system that injects disk " +
			"faults. That explains a later crash on that host, or a timeout on any node.",
	},
	{
		excuse:  grounds.ByStatement("known"),
		classes: everyClass, reason: (*Excuser).known,
		what: "An entry of `known` matches the finding. An entry that comes with Capsize, or has the kind `any`, " +
			"accepts a finding only if the entry's `cause`, `fault` or `log` occurred before it.",
	},
	{
		excuse:  grounds.ByFact("known-end"),
		classes: onlyLiveness, reason: (*Excuser).knownEnd,
		what: "Capsize has ended the test because it saw the cause of a known bug, and a node times out afterwards.",
	},
	{
		excuse:  grounds.ByGuess("possible-disconnection", "list the line under `known`, or allow it with `--log-ignore`"),
		classes: onlyCrash, reason: (*Excuser).possibleDisconnection,
		what: "A thread dies with an error, such as a timeout, that a lost connection may have caused, but the run " +
			"does not prove that cause.",
	},
	{
		excuse:  grounds.ByGuess("possible-handling", "allow the line with `--log-ignore` if the program expects that error"),
		classes: onlyCrash, reason: (*Excuser).possibleHandling,
		what: "A Python program logs the traceback of a `KeyError` or an `IndexError` that it may have caught on " +
			"purpose, or of an error that its interpreter has ignored.",
	},
	{
		excuse:  grounds.ByGuess("possible-lease-end", "state `client.lock.lease` in the system file"),
		classes: onlySafety, reason: (*Excuser).possibleLeaseEnd,
		what: "A lock gets a second holder after a fault, and the system file does not state its lease.",
	},
	{
		excuse:  grounds.ByGuess("wrong-setup", "correct `start`, `env` or `files` in the system file"),
		classes: onlyCrash, reason: (*Excuser).wrongSetup,
		what: "Before the first operation, a node logs that it rejects its arguments or its environment, or all nodes " +
			"exit in the same way.",
	},
	{
		excuse:  grounds.ByGuess("not-ready", "correct `start` or `ready` in the system file"),
		classes: onlyCrash, reason: (*Excuser).notReady,
		what: "A process exits before the first operation. A crash in its log still counts.",
	},
	{
		excuse:  grounds.ByGuess("machine", "run the test again with more free memory and disk space"),
		classes: onlyCrash, reason: (*Excuser).machine,
		what: "A process gets SIGKILL, or exits for lack of memory or disk space.",
	},
	{
		excuse: grounds.ByGuess("unclear-stop",
			"add the error to the message of a deliberate stop, or list the message under `known`"),
		classes: onlyCrash, reason: (*Excuser).unclearStop,
		what: "A process stops during a fault, or after it has logged the injected error, and the run does not show " +
			"whether that error was the reason.",
	},
	{
		excuse:  grounds.ByGuess("unclear-stall", "list the message of the watchdog under `known`"),
		classes: onlyCrash, reason: (*Excuser).unclearStall,
		what: "A watchdog ends a process while its disk is slow but not stalled, or up to 2 s after the disk " +
			"was healed.",
	},
	{
		excuse: grounds.ByGuess("known-outage",
			"fix the bug that `known` lists, or leave out the fault that provokes it"),
		classes: onlyLiveness, reason: (*Excuser).knownOutage,
		what: "A node times out because it exits with a known finding at every start. If no quorum is left, the others " +
			"may time out too.",
	},
	{
		excuse:  grounds.ByGuess("stopped-node", "settle the exit of that node first"),
		classes: onlyLiveness, reason: (*Excuser).stoppedNode,
		what: "Nodes time out because a node has stayed down, and the machine, a slow disk or damaged data may have " +
			"caused its exit. That includes a node that stops for an injected error only after the healing.",
	},
	{
		excuse:  grounds.ByGuess("unhealed-fault", "raise `--ready-limit`, or leave out that fault"),
		classes: onlyLiveness, reason: (*Excuser).unhealedFault,
		what: "A node times out after a fault that could not be healed. This does not apply if only a minority still " +
			"has that fault.",
	},
	{
		excuse:  grounds.ByGuess("bypassed-cut", "give the nodes the `.Dial` addresses of their peers in `start`"),
		classes: onlyLiveness, reason: (*Excuser).bypassedCut,
		what: "A node times out during a partition that had no effect, because the nodes do not use their `.Dial` " +
			"addresses.",
	},
	{
		excuse:  grounds.ByGuess("overload", "run the test again on an idle machine"),
		classes: onlyLiveness, reason: (*Excuser).overload,
		what: "A node times out while the machine is overloaded.",
	},
	{
		excuse:  grounds.ByGuess("detected-damage", "run the test without the fault that flips bits"),
		classes: notSafety, reason: (*Excuser).detectedDamage,
		what: "A system with checksums rejects flipped bits. That explains a later crash of the node that reads them, " +
			"or a timeout on any node; for packets, until 2 s after healing.",
	},
	{
		excuse:  grounds.ByGuess("damage", "run the test without that fault"),
		classes: everyClass, reason: (*Excuser).damage,
		what: "An earlier fault breaks an assumption of Raft, and its damage may have spread to the node of the " +
			"finding. The promise `empty-node` limits this.",
	},
	doubtRow(grounds.MissingBeginning, everyClass,
		"check the whole history",
		"A history file lacks its beginning, and an operation in the missing part may explain the violation."),
	doubtRow(grounds.InitialZero, everyClass,
		"set `--initial`",
		"A history file would be valid if its registers began with 0, but `--initial` is not set."),
	doubtRow(grounds.UnstatedLease, everyClass,
		"set `--lease`",
		"Two clients hold a lock in a history file that mentions a lease, and `--lease` is not set."),
	doubtRow(grounds.UncertainMeaning, everyClass,
		"state in the history what each result means",
		"A history file does not state what a result means or whether a read is final, and the violation depends "+
			"on that."),
	doubtRow(grounds.DisturbedWitness, onlySafety,
		"settle the exit or the loss of that node first",
		"The statuses of some nodes suggest a violation, but one of these nodes exited, or lost its host or data, "+
			"before Capsize could confirm the violation."),
	doubtRow(grounds.UncheckedIndexes, onlySafety,
		"check `status.last` and `status.commit` with `checker conform`",
		"The statuses show a violation, but the run could not test whether `status.last` and `status.commit` select "+
			"the right indexes."),
	doubtRow(grounds.UnknownVoters, []checkers.Class{checkers.ClassSafety, checkers.ClassLiveness},
		"add `members.list` to the system file",
		"The finding depends on who votes, and the "+
			"system may have changed its members by itself."),
	doubtRow(grounds.UnknownQuorum, onlyLiveness,
		"add `members.list` to the system file",
		"Some nodes do not serve, but they may not form a quorum, because the members have changed without a request."),
	doubtRow(grounds.UnrepeatedChange, onlySafety,
		"name a field that may change in `local-fields`",
		"An application's answer changed in one failover, but stayed the same when Capsize repeated the failover."),
	doubtRow(grounds.PossibleExpiry, onlySafety,
		"run the test without the clock fault",
		"A value is missing after a clock fault, and the application may have let that value expire."),
	doubtRow(grounds.FullApplication, onlyLiveness,
		"give that answer a rule with `means: refused`",
		"A quorum has stored no new value, but the application may be full, because it rejects new values even after "+
			"healing."),
	doubtRow(grounds.UnprovenObservation, onlySafety,
		"state `flexible-quorums` or `manages-members`, or run the rule again",
		"A script saw what its rule forbids, but a "+
			"late status, an incomplete cut or another kind of quorum may explain that."),
	doubtRow(grounds.Mistake, []checkers.Class{checkers.ClassSafety, checkers.ClassLiveness},
		"correct the line that `mistake` in verdict.json names",
		"The run has revealed a mistake in the setup, such as a wrong line in the system file, and the finding "+
			"depends on that mistake."),
	doubtRow(grounds.MistakenStart, onlyCrash,
		"correct the line that `mistake` in verdict.json names",
		"A node crashes after a restart or a membership change, and a mistake in the setup may have given it a wrong "+
			"command."),
}

// Description explains a row of the table to users.
type Description struct {
	Name string
	// Meaning says in complete sentences which findings the row covers.
	Meaning string
	Ground  grounds.Ground
}

// Descriptions returns the rows of the table, in the order in which they apply.
func Descriptions() []Description {
	return lists.Map(table, func(r row) Description { return Description{r.excuse.Name(), r.what, r.excuse.Ground()} })
}

// doubtRow returns the row for the doubts of a run that name it.
//
// A doubt is always a guess. A bug at another node, at another time or of another checker is not covered.
func doubtRow(name string, classes []checkers.Class, remedy, what string) row {
	reason := func(x *Excuser, f *checkers.Finding) string {
		for _, doubt := range x.Run.Doubts {
			if doubt.Rule == name && doubt.Covers(x.checker, f.Nodes, f.From, f.To) {
				return doubt.Reason
			}
		}
		return ""
	}
	return row{excuse: grounds.ByGuess(name, remedy), classes: classes, reason: reason, isDoubt: true, what: what}
}

// ApplyExcuses gives each finding of an invalid result its excuse, if it has one, and returns the result that the most
// severe findings make. judging.JudgeAll calls it for every checker. A further call looks only at findings that still
// count.
func ApplyExcuses(run *checkers.Run, r checkers.Result) checkers.Result {
	if r.EffectiveVerdict() != checkers.Invalid {
		return r
	}
	findings := checkers.FindingsOf(run, r)
	x := New(run)
	x.checker = r.Checker
	changed := false
	for i := range findings {
		if f := &findings[i]; f.Excuse == nil {
			x.Excuse(f)
			changed = changed || f.Excuse != nil
		}
	}
	if !changed {
		return r.WithFindings(findings...)
	}
	deciding := checkers.MostSevere(findings)
	first := deciding[0]
	if len(deciding) < len(findings) {
		r = r.About(first, deciding[1:]...)
	}
	r = x.Decide(r, findings)
	switch r.Verdict {
	case checkers.Invalid:
		return r
	case checkers.Unknown:
		r.Summary += "; but " + first.Excuse.Reason + AdviceFor(first)
	case checkers.Valid:
		r = withoutViolations(r)
	}
	r.Title = ""
	return r
}

// withoutViolations completes a result whose findings are all allowed. It is valid only if no other violation can be
// hidden behind them.
func withoutViolations(r checkers.Result) checkers.Result {
	first := r.Findings()[0]
	r.Summary = "only excused findings (" + first.Excuse.Reason + "): " + first.Text
	if slices.ContainsFunc(r.Findings(), func(f checkers.Finding) bool { return f.MayHideOthers }) {
		r.Verdict = checkers.Unknown
		r.Summary = "the check cannot see past a known finding: " + first.Text
	}
	r.Evidence = checkers.WithoutViolations(r.Evidence)
	return r
}

// Excuser has what the rows of the table need to know of a run.
type Excuser struct {
	Run    *checkers.Run
	faults []histories.FaultInterval
	steps  []windows.Step
	joins  []windows.Join
	losses []checkers.Loss
	// Exits has the exits with their excuses, because a node that has exited cannot serve.
	Exits []checkers.Finding

	// checker names the checker whose findings are judged.
	checker string
}

// New returns the excuser of a run, which has already judged its exits.
func New(run *checkers.Run) *Excuser {
	x := &Excuser{
		Run: run, faults: histories.FaultIntervals(run.History), joins: windows.Joins(run),
		losses: checkers.Losses(run.History), Exits: checkers.ExitFindings(run, true),
	}
	x.steps = windows.Steps(run, x.faults, x.Exits)
	x.ExcuseAll(x.Exits)
	return x
}

// Excuse applies the table to a finding. It is the only function that creates a [checkers.Excuse].
func (x *Excuser) Excuse(f *checkers.Finding) {
	if f.Class == checkers.ClassCrash && f.Stop == nil { // The finding is from a checker that is not built in.
		f.Stop = &checkers.Stop{Output: strings.Split(f.Text, "\n"), Untimed: f.From != f.To}
	}
	for _, rule := range table {
		if !slices.Contains(rule.classes, f.Class) {
			continue
		}
		reason := rule.reason(x, f)
		if reason == "" {
			continue
		}
		if rule.allowsExit {
			reason = "a process may exit " + reason
		}
		f.Excuse = &checkers.Excuse{
			Rule: rule.excuse.Name(), Reason: reason, Verdict: rule.verdict(), Ground: rule.excuse.Ground(),
			Remedy: rule.excuse.Remedy(),
		}
		return
	}
}

// ExcuseAll applies the table to each of the findings.
func (x *Excuser) ExcuseAll(findings []checkers.Finding) {
	for i := range findings {
		x.Excuse(&findings[i])
	}
}

// Decide gives a result its findings, and the verdict that follows from their excuses. After damage the verdict stays
// invalid, so that reports still prove the violation, and Beyond makes the run unknown.
func (x *Excuser) Decide(r checkers.Result, findings []checkers.Finding) checkers.Result {
	switch deciding := checkers.MostSevere(findings); {
	case len(deciding) == 0:
		r.Verdict = checkers.Valid
	case checkers.FollowsDamage(deciding[0]):
		r.Verdict = checkers.Invalid
		r.Beyond = x.nameDamage(deciding...)
	default:
		r.Verdict = checkers.VerdictOf(deciding[0])
	}
	return r.WithFindings(findings...)
}

// AdviceFor returns the end of a summary that tells the user how to settle the guess which excuses a finding.
func AdviceFor(f checkers.Finding) string {
	isOwn := func(r row) bool { return f.IsExcusedBy(r.excuse.Name()) && !r.isDoubt }
	if !slices.ContainsFunc(table, isOwn) || f.Excuse.Remedy == "" {
		return ""
	}
	return " (to decide it, " + f.Excuse.Remedy + ")"
}

// ShownExcuse returns the reason that the evidence of a decided result shows for a crash. It is empty for the crashes
// that make the result invalid, because reports explain the first one without a reason.
func ShownExcuse(r checkers.Result, f checkers.Finding) string {
	isExplained := r.Beyond != "" && checkers.FollowsDamage(f)
	if f.Excuse == nil || isExplained {
		return ""
	}
	return f.Excuse.Reason
}

// ForExit names the fault that explains an exit which happens now in a run in progress, for example "under step 3
// (disk)". It returns "" if the exit is unexpected.
func ForExit(r *checkers.Run, node string, now time.Duration, exit *histories.Exit) string {
	run := *r
	event := histories.Event{Time: now, Process: histories.Observer, F: histories.Exited, Node: node, Exit: exit}
	run.History = append(slices.Clip(r.History), event)
	x := New(&run)
	f := &x.Exits[len(x.Exits)-1]
	for _, rule := range table {
		if rule.allowsExit && f.IsExcusedBy(rule.excuse.Name()) {
			return rule.reason(x, f)
		}
	}
	return ""
}
