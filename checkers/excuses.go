package checkers

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/doubts"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
)

// The values of [Excuse].Rule on which other packages act.
const (
	RuleKnown       = "known"        // the user has listed the finding
	RuleKnownOutage = "known-outage" // a known crash keeps a node from running
	RuleKnownEnd    = "known-end"    // the cause of a known bug has ended the test
	RuleEndedLease  = "ended-lease"  // a fault can have ended the lease of a lock
	RuleOverload    = "overload"     // the machine was overloaded
)

const (
	ruleDamage         = "damage"
	ruleDetectedDamage = "detected-damage"
	ruleUnclearStall   = "unclear-stall"
	ruleMachine        = "machine"
	ruleKeylessGroup   = "keyless-group"
	ruleUnaskedNode    = "unasked-node"
)

// excuseRule is a row of the table of excuses.
type excuseRule struct {
	// excuse has the name of the row and its ground, from which the verdict follows.
	excuse  grounds.Excuse
	classes []Class
	// reason returns why the row covers a finding of one of its classes, or "" if it does not. The comment of each such
	// function describes a bug that looks like the excused behaviour, and says why the row does not let it pass.
	reason func(*excuser, *Finding) string
	// allowsExit is set if the reason names a fault, and continues the words "a process may exit".
	allowsExit bool

	// isDoubt is set if the reason comes from a [doubts.Doubt], whose author has worded the advice for its case.
	isDoubt bool
	// what describes the findings that the row covers, for the table in docs/verdicts.md.
	what string
}

// verdict returns what a finding counts as if the row covers it.
func (r excuseRule) verdict() Verdict {
	if r.excuse.Ground().Suffices() {
		return Valid
	}
	return Unknown
}

var (
	onlySafety   = []Class{ClassSafety}
	onlyCrash    = []Class{ClassCrash}
	onlyLiveness = []Class{ClassLiveness}
	notSafety    = []Class{ClassLiveness, ClassCrash}
	everyClass   = []Class{ClassSafety, ClassLiveness, ClassCrash}
)

// excuseRules is the table of excuses. The first row that covers a finding applies, and a finding that no row covers
// counts against the system.
var excuseRules = []excuseRule{
	{
		excuse:  grounds.ByGuess("keyless-group", "let the clients use a key of every group"),
		classes: onlyLiveness, reason: (*excuser).keylessGroup,
		what: "A Raft group has no leader after healing, but it got no request, because none of its keys is known.",
	},
	{
		excuse:  grounds.ByGuess("unasked-node", "run the test again"),
		classes: onlySafety, reason: (*excuser).unaskedNode,
		what: "No node lists the members that a change has requested, but the harness has lost a host and could not ask it.",
	},
	{
		excuse:  grounds.ByStatement("log-ignore"),
		classes: []Class{ClassSafety, ClassCrash}, reason: (*excuser).ignoredLine,
		what: "`--log-ignore` matches the forbidden line of a log. An exit still counts.",
	},
	{
		excuse:  grounds.ByFact("injected-error"),
		classes: onlyCrash, reason: (*excuser).injectedError, allowsExit: true,
		what: "A process [stops at the error](#a-node-that-stops-under-a-fault) that an active fault injects. If it " +
			"names the error, it may stop up to 2 s after healing.",
	},
	{
		excuse:  grounds.ByFact("watchdog"),
		classes: onlyCrash, reason: (*excuser).watchdog, allowsExit: true,
		what: "The [watchdog](#a-node-that-stops-under-a-fault) of a process ends it while a fault stalls its disk.",
	},
	{
		excuse:  grounds.ByFact("removal"),
		classes: onlyCrash, reason: (*excuser).removal, allowsExit: true,
		what: "A removed node exits with status 0 before the fault is healed, or after it was given up.",
	},
	{
		excuse:  grounds.ByStatement("join-error"),
		classes: onlyCrash, reason: (*excuser).joinError, allowsExit: true,
		what: "A removed node exits with an error of `members.exits` (in Go, `JoinErrors`) before it answers again.",
	},
	{
		excuse:  grounds.ByFact("lost-connection"),
		classes: onlyCrash, reason: (*excuser).lostConnection,
		what: "A thread dies with an error that only a connection has, after a fault has begun or a client has given up " +
			"a request. An exit still counts.",
	},
	{
		excuse:  grounds.ByFact("ended-lease"),
		classes: onlySafety, reason: (*excuser).endedLease,
		what: "A lock with a stated lease gets a second holder while a fault changes a clock.",
	},
	{
		excuse:  grounds.ByFact("exact-trace"),
		classes: onlySafety, reason: (*excuser).exactTrace,
		what: "Statuses suggest a violation of an invariant that the complete traces of all nodes satisfy.",
	},
	{
		excuse:  grounds.ByGuess("lost-host", "run the test again"),
		classes: notSafety, reason: (*excuser).lostHost,
		what: "The harness has lost a host, its agent or its disk layer. That explains a later crash on that host, or a " +
			"timeout on any node.",
	},
	{
		excuse:  grounds.ByStatement("known"),
		classes: everyClass, reason: (*excuser).known,
		what: "An entry of [`known`](system-file.md#known-findings) matches the finding. A shipped entry, or one of " +
			"the kind `any`, covers nothing from before its cause, its fault or its log line.",
	},
	{
		excuse:  grounds.ByFact("known-end"),
		classes: onlyLiveness, reason: (*excuser).knownEnd,
		what: "A node times out after [the cause of a known bug](real-bugs.md#search-past-these-bugs) has ended the test.",
	},
	{
		excuse:  grounds.ByGuess("possible-disconnection", "list the line under `known`, or allow it with `--log-ignore`"),
		classes: onlyCrash, reason: (*excuser).possibleDisconnection,
		what: "A thread dies with other words of a lost connection, such as a timeout, or nothing has broken a connection.",
	},
	{
		excuse:  grounds.ByGuess("possible-lease-end", "state `client.lock.lease` in the system file"),
		classes: onlySafety, reason: (*excuser).possibleLeaseEnd,
		what: "A lock gets a second holder after a fault, and the system file does not state its lease.",
	},
	{
		excuse:  grounds.ByGuess("wrong-setup", "correct `start`, `env` or `files` in the system file"),
		classes: onlyCrash, reason: (*excuser).wrongSetup,
		what: "Before the first operation, a node logs that it rejects its arguments or its environment, or all nodes " +
			"exit in the same way.",
	},
	{
		excuse:  grounds.ByGuess("not-ready", "correct `start` or `ready` in the system file"),
		classes: onlyCrash, reason: (*excuser).notReady,
		what: "A process exits before the first operation. A crash in its log still counts.",
	},
	{
		excuse:  grounds.ByGuess("machine", "run the test again with more free memory and disk space"),
		classes: onlyCrash, reason: (*excuser).machine,
		what: "A process gets SIGKILL, or exits for lack of memory or disk space.",
	},
	{
		excuse: grounds.ByGuess("unclear-stop",
			"add the error to the message of a deliberate stop, or list the message under `known`"),
		classes: onlyCrash, reason: (*excuser).unclearStop,
		what: "A process stops during a fault, and the run does not show whether the injected error was the reason.",
	},
	{
		excuse:  grounds.ByGuess("unclear-stall", "list the message of the watchdog under `known`"),
		classes: onlyCrash, reason: (*excuser).unclearStall,
		what: "A watchdog ends a process whose disk is only slow, or was healed up to 2 s before.",
	},
	{
		excuse: grounds.ByGuess("known-outage",
			"fix the bug that `known` lists, or leave out the fault that provokes it"),
		classes: onlyLiveness, reason: (*excuser).knownOutage,
		what: "A node times out because it exits with a known finding at every start. If no quorum is left, the others " +
			"may time out too.",
	},
	{
		excuse:  grounds.ByGuess("stopped-node", "settle the exit of that node first"),
		classes: onlyLiveness, reason: (*excuser).stoppedNode,
		what: "A node stays down after an exit that the machine, a slow disk or damaged data may have caused, so it " +
			"and the nodes that need it time out.",
	},
	{
		excuse:  grounds.ByGuess("unhealed-fault", "raise `--ready-limit`, or leave out that fault"),
		classes: onlyLiveness, reason: (*excuser).unhealedFault,
		what: "A node times out after a fault that [could not be healed](#a-system-that-does-not-recover), unless only " +
			"a minority still has that fault.",
	},
	{
		excuse:  grounds.ByGuess("bypassed-cut", "give the nodes the `.Dial` addresses of their peers in `start`"),
		classes: onlyLiveness, reason: (*excuser).bypassedCut,
		what: "A node times out during a partition that had no effect, because the nodes do not use their `.Dial` " +
			"addresses.",
	},
	{
		excuse:  grounds.ByGuess("overload", "run the test again on an idle machine"),
		classes: onlyLiveness, reason: (*excuser).overload,
		what: "A node times out while the machine is overloaded.",
	},
	{
		excuse:  grounds.ByGuess("detected-damage", "run the test without the fault that flips bits"),
		classes: notSafety, reason: (*excuser).detectedDamage,
		what: "A system with checksums rejects flipped bits. That explains a later crash of the node that reads them, " +
			"or a timeout on any node; for packets, until 2 s after healing.",
	},
	{
		excuse:  grounds.ByGuess("damage", "run the test without that fault"),
		classes: everyClass, reason: (*excuser).damage,
		what: "An earlier fault [breaks an assumption of Raft](#faults-that-explain-a-violation), and its damage can " +
			"have reached the node. `empty-node` [limits this](lifecycle.md#an-empty-node).",
	},
	doubtRule(doubts.MissingBeginning, everyClass,
		"check the whole history",
		"A history file [lacks its beginning](histories.md#a-missing-beginning), and an operation of that part may "+
			"explain the violation."),
	doubtRule(doubts.InitialZero, everyClass,
		"set `--initial`",
		"A history file is valid if its registers [begin with 0](histories.md#the-initial-value), and `--initial` is "+
			"not set."),
	doubtRule(doubts.UnstatedLease, everyClass,
		"set `--lease`",
		"Two clients hold a lock in a history file that [mentions a lease](histories.md#locks), and `--lease` is not set."),
	doubtRule(doubts.UncertainMeaning, everyClass,
		"state in the history what each result means",
		"The violation rests on [a part of a result](histories.md#results) whose meaning a history file does not state, "+
			"or on a read that may not be final."),
	doubtRule(doubts.DisturbedWitness, onlySafety,
		"settle the exit or the loss of that node first",
		"A node exited, or lost its host or its data, before its "+
			"[statuses](checkers.md#statuses) had confirmed a suspicion."),
	doubtRule(doubts.UncheckedIndexes, onlySafety,
		"check `status.last` and `status.commit` with `checker conform`",
		"Statuses have confirmed a suspicion, but the run could not test "+
			"what their indexes mean."),
	doubtRule(doubts.UnknownVoters, []Class{ClassSafety, ClassLiveness},
		"add `members.list` to the system file",
		"The finding depends on who votes, and the "+
			"system [may have changed its members](administration.md#a-system-that-manages-its-members) by itself."),
	doubtRule(doubts.UnknownQuorum, onlyLiveness,
		"add `members.list` to the system file",
		"Some nodes do not serve, but they may be no quorum, because the "+
			"members have changed without a request."),
	doubtRule(doubts.UnrepeatedChange, onlySafety,
		"name a field that may change in `local-fields`",
		"An [answer of an application](application.md#how-the-answers-are-"+
			"compared) changed in a failover, but not when that was repeated."),
	doubtRule(doubts.PossibleExpiry, onlySafety,
		"add `shown-by` to the change",
		"The [value of a change](application.md#lost-changes) without "+
			"`shown-by` is missing after a clock fault."),
	doubtRule(doubts.FullApplication, onlyLiveness,
		"give that answer a rule with `means: refused`",
		"A quorum has stored no new value, but neither does the healed "+
			"application, which serves other changes."),
	doubtRule(doubts.UnprovenObservation, onlySafety,
		"state `flexible-quorums` or `manages-members`, or run the rule again",
		"A script saw [what its rule forbids](rules.md#results), but a "+
			"late status, an incomplete cut or another kind of quorum may explain that."),
	doubtRule(doubts.Mistake, []Class{ClassSafety, ClassLiveness},
		"correct the line that `mistake` in verdict.json names",
		"The run has shown [a wrong setup](#a-wrong-setup), "+
			"and the finding depends on the part that is wrong."),
	doubtRule(doubts.MistakenStart, onlyCrash,
		"correct the line that `mistake` in verdict.json names",
		"A node crashes after it was restarted or its membership was changed, "+
			"and a wrong setup can have spoilt the commands for that."),
}

// doubtRule returns the row for the doubts of a run that name it.
//
// A doubt is always a guess. A bug at another node, at another time or of another checker is not covered.
func doubtRule(name string, classes []Class, remedy, what string) excuseRule {
	reason := func(x *excuser, f *Finding) string {
		for _, doubt := range x.run.Doubts {
			if doubt.Rule == name && doubt.Covers(x.checker, f.Nodes, f.From, f.To) {
				return doubt.Reason
			}
		}
		return ""
	}
	return excuseRule{excuse: grounds.ByGuess(name, remedy), classes: classes, reason: reason, isDoubt: true, what: what}
}

// ApplyExcuses gives each finding of an invalid result its excuse, if it has one, and returns the result that the most
// severe findings make. [JudgeAll] calls it for every checker. A further call looks only at findings that still count.
func ApplyExcuses(run *Run, r Result) Result {
	if r.EffectiveVerdict() != Invalid {
		return r
	}
	findings := findingsOf(run, r)
	x := newExcuser(run)
	x.checker = r.Checker
	changed := false
	for i := range findings {
		if f := &findings[i]; f.Excuse == nil {
			x.excuse(f)
			changed = changed || f.Excuse != nil
		}
	}
	if !changed {
		return r.WithFindings(findings...)
	}
	deciding := mostSevere(findings)
	first := deciding[0]
	if len(deciding) < len(findings) {
		r = r.About(first, deciding[1:]...)
	}
	r = x.decide(r, findings)
	switch r.Verdict {
	case Invalid:
		return r
	case Unknown:
		r.Summary += "; but " + first.Excuse.Reason + first.advice()
	case Valid:
		r = withoutViolations(r)
	}
	r.Title = ""
	return r
}

// withoutViolations completes a result whose findings are all allowed. It is valid only if no other violation can be
// hidden behind them.
func withoutViolations(r Result) Result {
	first := r.Findings()[0]
	r.Summary = "only excused findings (" + first.Excuse.Reason + "): " + first.Text
	if slices.ContainsFunc(r.Findings(), func(f Finding) bool { return f.mayHideOthers }) {
		r.Verdict = Unknown
		r.Summary = "the check cannot see past a known finding: " + first.Text
	}
	if all, isList := r.Evidence.(violationList); isList {
		r.Evidence = all.only(nil)
	}
	return r
}

// excuser has what the rows of the table need to know of a run.
type excuser struct {
	run    *Run
	faults []histories.FaultInterval
	steps  []stepWindow
	joins  []joinWindow
	losses []Loss
	exits  []Finding // with their excuses, because a node that has exited cannot serve

	checker string // whose findings are judged
}

func newExcuser(run *Run) *excuser {
	x := &excuser{
		run: run, faults: histories.FaultIntervals(run.History), joins: joinWindows(run), losses: Losses(run.History),
		exits: exitFindings(run, true),
	}
	x.steps = stepWindows(run, x.faults, x.exits)
	x.excuseAll(x.exits)
	return x
}

// excuse applies the table to a finding. It is the only function that creates an [Excuse].
func (x *excuser) excuse(f *Finding) {
	if f.Class == ClassCrash && f.stop == nil { // of a checker in another package
		f.stop = &stop{output: strings.Split(f.Text, "\n"), untimed: f.From != f.To}
	}
	for _, rule := range excuseRules {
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
		f.Excuse = &Excuse{
			Rule: rule.excuse.Name(), Reason: reason, Verdict: rule.verdict(), Ground: rule.excuse.Ground(),
			Remedy: rule.excuse.Remedy(),
		}
		return
	}
}

func (x *excuser) excuseAll(findings []Finding) {
	for i := range findings {
		x.excuse(&findings[i])
	}
}

// decide gives a result its findings, and the verdict that follows from their excuses. After damage the verdict stays
// invalid, so that reports still prove the violation, and Beyond makes the run unknown.
func (x *excuser) decide(r Result, findings []Finding) Result {
	switch deciding := mostSevere(findings); {
	case len(deciding) == 0:
		r.Verdict = Valid
	case deciding[0].followsDamage():
		r.Verdict = Invalid
		r.Beyond = x.nameDamage(deciding...)
	default:
		r.Verdict = deciding[0].verdict()
	}
	return r.WithFindings(findings...)
}

// advice returns the end of a summary that tells the user how to settle the guess which excuses a finding.
func (f Finding) advice() string {
	isOwn := func(r excuseRule) bool { return f.IsExcusedBy(r.excuse.Name()) && !r.isDoubt }
	if !slices.ContainsFunc(excuseRules, isOwn) || f.Excuse.Remedy == "" {
		return ""
	}
	return " (to decide it, " + f.Excuse.Remedy + ")"
}

// shownExcuse returns the reason that the evidence of a decided result shows for a crash. It is empty for the crashes
// that make the result invalid, because reports explain the first one without a reason.
func shownExcuse(r Result, f Finding) string {
	isExplained := r.Beyond != "" && f.followsDamage()
	if f.Excuse == nil || isExplained {
		return ""
	}
	return f.Excuse.Reason
}
