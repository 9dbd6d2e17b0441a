package oracle

import (
	"regexp"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// additions are what a user can add to a test so that Capsize knows more. The first word of a name is its kind.
var additions = map[string]func(*run){
	"field value of a refusal": report(func(to, truth *operation) {
		if truth.outcome == refused {
			to.value = truth.value
			to.hasFound = truth.hasFound
		}
	}),
	"field revision of a refusal": reportRevisions(func(op *operation) bool { return op.outcome == refused }),
	"field revision of a read":    reportRevisions(func(op *operation) bool { return op.outcome == ok && op.f == "read" }),
	"field revision of a change":  reportRevisions(func(op *operation) bool { return op.outcome == ok && op.f != "read" }),
	"field attempts":              report(func(to, _ *operation) { to.attempts = 2 }),
	"field earlier": report(func(to, _ *operation) {
		to.attempts = 2
		to.earlier = []histories.Attempt{{Node: "n3", Kind: histories.AttemptNotLeader, Error: "not the leader"}}
	}),
	"field answered-by": report(func(to, _ *operation) {
		if !to.isFinal { // a final read is about the node that was asked
			to.answeredBy = "n1"
		}
	}),
	"field error": report(func(to, _ *operation) { to.errorText = "500 Internal Server Error: no space left on device" }),
	"field unmatched": report(func(to, _ *operation) {
		if to.outcome == info {
			to.unmatched = 404
		}
	}),
	"field tail of an exit": func(r *run) {
		for _, e := range r.events {
			if e.Exit != nil {
				e.Exit.Tail = []string{"starting", "cannot write the log: input/output error"}
			}
		}
	},

	"status with roles":    statuses(func(*histories.Status) {}),
	"status without term":  statuses(func(s *histories.Status) { s.Term = 0 }),
	"status that is loose": statuses(func(s *histories.Status) { s.Loose = true }),
	"status with indexes": statuses(func(s *histories.Status) {
		s.Last = 9
		s.Commit = 8
	}),
	"status of nodes that are down": statuses(func(s *histories.Status) { *s = histories.Status{} }),
	"status of several groups": func(r *run) {
		if r.facts.LeaderUnreported { // a system reports either groups or none
			statuses(func(s *histories.Status) {
				groups := []histories.GroupStatus{{Group: "a", Status: *s}, {Group: "b", Status: *s}}
				*s = histories.Status{Up: true, Groups: &groups}
			})(r)
		}
	},
	"status in which all nodes lead": statuses(func(s *histories.Status) {
		s.Role = "leader"
		s.Loose = true
	}),
	"status with equal states": func(r *run) {
		r.facts.States = true
		for _, node := range nodes {
			state := &histories.State{At: 8, Parts: map[string]string{"content": "a"}}
			r.observe(8, histories.Event{F: "state", Node: node, State: state})
		}
	},

	"trace of all nodes": func(r *run) { addMissing(r.traces, correctTraces()) },
	"trace of one node":  func(r *run) { addMissing(r.traces, map[string]string{"n3": trace("n3")}) },
	"trace that is empty": func(r *run) {
		addMissing(r.traces, map[string]string{"n1": "", "n2": "", "n3": ""})
	},
	"trace that is unreadable": func(r *run) {
		addMissing(r.traces, map[string]string{"n1": "{]\n", "n2": "{]\n", "n3": trace("n3") + "{]\n"})
	},
	"trace from a shared clock": func(r *run) {
		addMissing(r.traces, correctTraces())
		r.facts.SharedClock = true
	},

	"key leader-line": logLines(func(r *run) { r.options.LeaderLine = leaderLine }, "leads term 1", "n1"),
	"key role-line":   logLines(func(r *run) { r.options.RoleLine = roleLine }, "term 1: became leader", "n1"),
	"key vote-line":   logLines(func(r *run) { r.options.VoteLine = voteLine }, "term 1: voted for n1", nodes...),
	"key apply-line":  logLines(func(r *run) { r.options.ApplyLine = applyLine }, "applied 1 digest a", nodes...),

	"key vote-line-after-sync": func(r *run) { r.facts.VoteLineAfterSync = true },
	"key status.applied-term":  func(r *run) { r.options.AppliedTerms = true },
	"key status.leader":        func(r *run) { r.options.Declared.StatusLeader = "{{.Answer.leads}}" },
	"key state":                func(r *run) { r.facts.States = true },
	"key trace":                func(r *run) { r.options.Declared.Trace = true },
	"key revision":             func(r *run) { r.options.Declared.Revisions = true },
	"key cas":                  func(r *run) { r.options.Declared.Swaps = true },
	"key form":                 func(r *run) { r.facts.FormsCluster = true },
	"key groups":               func(r *run) { r.facts.Groups = 2 },
	"key checksums":            func(r *run) { r.facts.Checksums = true },
	"key expected-errors":      func(r *run) { r.options.Documented = func(string) bool { return true } },
	"key members.exits":        func(r *run) { r.options.JoinErrors = regexp.MustCompile(".") },
	"key never-lead":           func(r *run) { r.options.Traits.NeverLead = []string{"n2"} },
	"key manages-members":      func(r *run) { r.options.Traits.ManagesMembers = new(true) },
	"key flexible-quorums":     func(r *run) { r.options.Traits.FlexibleQuorums = true },
	"key survives":             func(r *run) { r.options.Traits.Survives = declared.Survivable },
	"key removes-duplicates":   func(r *run) { r.options.Traits.RemovesDuplicates = true },
	"key local-fields":         func(r *run) { r.options.Traits.LocalFields = []string{"*"} },
	"key snapshot-message":     func(r *run) { r.options.Traits.SnapshotMessage = "store.State" },
	"key snapshot-decoder":     func(r *run) { r.options.Traits.SnapshotDecoder = "Decode" },
	"key client.lock.fencing":  func(r *run) { r.workload.lock.Fencing = true },
	"key client.lock.renews":   func(r *run) { r.workload.lock.Renews = true },
	"key client.lock.lease": func(r *run) {
		if !r.workload.lock.IsStated {
			r.workload.lock.IsStated = true
			r.workload.lock.Lease = time.Second
		}
	},
	"key disk-errors-need-restart": func(r *run) { r.options.Traits.DiskErrorsNeedRestart = true },
	"key any-quorum": func(r *run) {
		if r.options.QuorumServes != nil {
			r.options.QuorumServes.Partial = true
		}
	},
	"key serve-within": func(r *run) {
		if r.options.QuorumServes == nil {
			r.options.QuorumServes = &service.QuorumServes{Bound: time.Minute}
		}
	},
	"key known": func(r *run) {
		r.options.Known = known.List{
			{Kind: "crash", Match: "another bug"}, {Kind: "any", Log: "another bug"}, {Kind: "stale-read", Fault: "kill"},
			{Kind: "outage", Match: "another bug"}, {Kind: "preload"},
		}
	},
}

// report returns the addition of a field, which set copies from the true answers or makes up.
func report(set func(to, truth *operation)) func(*run) {
	return func(r *run) {
		for i, op := range r.recorded {
			set(op, r.truth[i])
		}
	}
}

func reportRevisions(of func(*operation) bool) func(*run) {
	return report(func(to, truth *operation) {
		if of(truth) {
			to.revision = truth.revision
		}
	})
}

// statuses returns the addition of a first status from each node, in which n1 leads unless edit changes that.
func statuses(edit func(*histories.Status)) func(*run) {
	return func(r *run) {
		for _, node := range nodes {
			status := histories.Status{Up: true, Role: "follower", Term: 1, Leader: "n1"}
			if node == "n1" {
				status.Role = "leader"
			}
			edit(&status)
			r.status(0, node, status)
		}
	}
}

// logLines returns the addition of a pattern, and of a correct line that it matches in the logs of some nodes.
func logLines(setPattern func(*run), line string, writers ...string) func(*run) {
	return func(r *run) {
		setPattern(r)
		for _, node := range writers {
			r.logs[node] = line + "\n" + r.logs[node]
		}
	}
}

// excuse says that some additions may acquit some violations, and quotes the page of the manual that says so.
type excuse struct {
	additions, violations *regexp.Regexp // a violation is its name and its kind, as in "an exit: crash"
	page, text            string
}

var excuses = []*excuse{
	{
		regexp.MustCompile("^trace (of all nodes|from a shared clock)"), regexp.MustCompile(": invariant-I[59]$"),
		"checkers.md", "If the complete traces of all nodes satisfy an invariant, Capsize ignores statuses",
	},
	{
		regexp.MustCompile("^status in which all nodes lead"), regexp.MustCompile("."),
		"verdicts.md", "all nodes claim to lead the same term before any fault",
	},
	{
		regexp.MustCompile("^key groups|^status of several groups"),
		regexp.MustCompile("^two (leaders|votes|entries)|: (monotonic-writes|writes-follow-reads)$"),
		"administration.md", "does not name its group may belong to any of them",
	},
	{
		regexp.MustCompile("^field attempts"), regexp.MustCompile(": one-value,?-two-revisions$"),
		"checkers.md", "A value may have several revisions if a client program has sent its write again",
	},
	{
		regexp.MustCompile("^key status.applied-term"), regexp.MustCompile("^a term that decreases"),
		"administration.md", "the term may then decrease at a restart",
	},
	{
		regexp.MustCompile("^key never-lead"), regexp.MustCompile("^a quorum that does not serve"),
		"administration.md", "A quorum that needs a witness does not have to serve",
	},
	{
		regexp.MustCompile("^key flexible-quorums"), regexp.MustCompile("^a leader without a quorum|^a quorum that"),
		"administration.md", "if commits or elections need other quorums than majorities",
	},
}

// crashes are the violations that no addition may acquit, not even one that shows a mistake in the setup.
var crashes = regexp.MustCompile("^(an exit|a panic|a data race)")

func (e *excuse) covers(addition, violation string) bool {
	return e.additions.MatchString(addition) && e.violations.MatchString(violation) && !crashes.MatchString(violation)
}
