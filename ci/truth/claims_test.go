package truth

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// claim is a form of words, with the test of what a reader takes them to mean. The list keeps the forms that reports no
// longer use, so that the test fails if one returns.
type claim struct {
	kind    string
	pattern *regexp.Regexp
	holds   func(f *facts, s said) bool
}

// said has the values in a sentence.
type said struct {
	node, other string
	term        uint64
	count       int
	// The event happened between from and to. Without a time in the sentence, both are the time of its step or its cause.
	from, to time.Duration
	// words is the part of the text that makes the claim.
	words string
}

var placeholders = strings.NewReplacer(
	"NODE", `\b(?P<node>n\d+)`, "OTHER", `(?P<other>n\d+)`, "TERM", `(?P<term>\d+)`, "COUNT", `(?P<count>[\d,]+)`,
	"FROM", `(?P<from>-?[\d.]+) s`, "UNTIL", `(?P<to>-?[\d.]+) s`,
	"WHEN", `(?:at (?P<at>-?[\d.]+) s|by (?P<by>-?[\d.]+) s|between (?P<from>-?[\d.]+) s and (?P<to>-?[\d.]+) s)`,
)

func form(kind, words string, holds func(*facts, said) bool) claim {
	return claim{kind, regexp.MustCompile(placeholders.Replace(words)), holds}
}

// read returns the values of each occurrence of the claim in a text whose own time is at.
func (c claim) read(text string, at time.Duration) (all []said) {
	for _, match := range c.pattern.FindAllStringSubmatch(text, -1) {
		s := said{from: at, to: at, words: match[0]}
		for i, name := range c.pattern.SubexpNames() {
			if match[i] != "" {
				s.set(name, match[i])
			}
		}
		all = append(all, s)
	}
	return all
}

// set ignores the errors of parsing, because the pattern decides what a value is.
func (s *said) set(name, value string) {
	at, _ := time.ParseDuration(value + "s")
	switch name {
	case "node":
		s.node = value
	case "other":
		s.other = value
	case "term":
		s.term, _ = strconv.ParseUint(value, 10, 64)
	case "count":
		s.count, _ = strconv.Atoi(strings.ReplaceAll(value, ",", ""))
	case "at":
		s.from, s.to = at, at
	case "by":
		s.from, s.to = beforeRun, at
	case "from":
		s.from = at
	case "to":
		s.to = at
	}
}

var claims = []claim{
	form("time of an election", `NODE is elected(?: in term TERM)?`, func(f *facts, s said) bool {
		return f.wasElected(s.node, s.term, s.from-10*rounding, s.to+10*rounding)
	}),
	form("leader of a term", `NODE (?:is|was) (?:first )?seen as the leader(?: of term TERM)?(?: WHEN)?`, hadBeenElected),
	form("leader of a term", `[Tt]he last status of NODE.{0,30} was leader(?: in term TERM)?`, hadBeenElected),
	form("leader of a term", `NODE (?:was elected|had just been elected|took over|led|had already won)(?: in)? term TERM`,
		func(f *facts, s said) bool { return f.wasElected(s.node, s.term, beforeRun, f.until) }),
	form("leader of a term", `NODE (?:leads in|wins an election in|serves in) term TERM`, hadBeenElected),
	form("leader of a term", `NODE leader in term TERM`, func(f *facts, s said) bool {
		return f.wasElected(s.node, s.term, beforeRun, f.until)
	}),
	form("term of an answer", `NODE (?:acknowledged|returned) [\w ]+? in term TERM WHEN`, leadsThen),
	form("term of an answer", `NODE acknowledged a write as the leader of term TERM`, leadsThen),
	form("term of an answer", `NODE (?:receives|stores|accepts) [\w ]+? in term TERM`, func(f *facts, s said) bool {
		return f.leads(s.node, s.term, s.to) || f.wasElected(s.node, s.term, s.to, s.to+reaction)
	}),
	form("role at an answer", `the leader NODE answered`, leadsThen),
	form("role at an answer", `the follower NODE answered`, func(f *facts, s said) bool { return !leadsThen(f, s) }),
	form("two leaders", `(?:Two leaders in|leaders of the same) term TERM|term TERM had two leaders`,
		func(f *facts, s said) bool { return len(f.electionsOf(s.term)) > 1 }),
	form("order of an election", `same term TERM\. No node restarted between their elections`, func(f *facts, s said) bool {
		return !slices.ContainsFunc(f.nodes, func(node string) bool { return f.restartedInTerm(node, s.term) })
	}),
	form("order of an election", `same term TERM\. Between their elections, NODE restarted`, func(f *facts, s said) bool {
		return f.restartedInTerm(s.node, s.term)
	}),
	form("installed snapshot", `NODE (?:installs a snapshot|(?:[\w .]+ and )?installed a snapshot WHEN)`,
		func(f *facts, s said) bool {
			return f.has(s.node, invariants.SnapInstall, s.from-reaction, s.to+reaction)
		}),
	form("written snapshot", `NODE (?:writes a snapshot|gets a new snapshot|(?:wrote a|got a new) snapshot WHEN)`, func(f *facts, s said) bool {
		from, to := s.from-reaction, s.to+reaction
		return f.has(s.node, invariants.SnapTake, from, to) || f.has(s.node, invariants.SnapInstall, from, to)
	}),
	form("restart", `NODE (?:restarts|(?:[\w .]+ and )?restarted (?:from a power failure |with an empty disk )?WHEN)`,
		func(f *facts, s said) bool {
			return f.has(s.node, invariants.Boot, s.from, s.to+reaction) || f.exits(s.node, s.to, s.to+reaction)
		}),
	form("order of an election", `No fault had ended a process from FROM to UNTIL`, func(f *facts, s said) bool {
		return !slices.ContainsFunc(f.history, func(e histories.Event) bool {
			isCrash := e.Fault != nil && e.Fault.Phase == histories.TookEffect && e.Fault.Name == "kill"
			return isCrash && s.from+rounding < e.Time && e.Time < s.to-rounding
		})
	}),
	form("catching up", `(?:node|learner) NODE does not catch up[\w ]*, from FROM to UNTIL`, func(f *facts, s said) bool {
		isAhead := func(node string) bool { return f.appliedBy(node, s.to) > f.appliedBy(s.node, s.to) }
		return slices.ContainsFunc(f.nodes, isAhead)
	}),
	form("open links", `(?:[Ss]ince FROM, )?(?:[Aa]ll nodes are connected|[Nn]o link between nodes is cut)`,
		func(f *facts, s said) bool {
			isOpen := func(cut []string) bool { return len(cut) == 0 }
			stayedOpen := s.to-s.from < 2*rounding || lists.All(f.cutsIn(s.from+rounding, s.to-rounding), isOpen)
			return stayedOpen && slices.ContainsFunc(f.cutsIn(s.to, s.to), isOpen)
		}),
	form("beginning of a cut", `[Ss]ince FROM, NODE is cut off`, func(f *facts, s said) bool {
		isCutOff := f.isCutOff(s.node)
		stayedCut := s.to-s.from < 2*rounding || lists.All(f.cutsIn(s.from+rounding, s.to-rounding), isCutOff)
		isExact := strings.HasPrefix(s.words, "Since")
		beganEarlier := lists.All(f.cutsIn(s.from-2*rounding, s.from), isCutOff)
		return f.hasProbedLinks(s.to) || stayedCut && !(isExact && beganEarlier)
	}),
	form("leader that is cut off", `NODE, last seen as the leader, is cut off from a majority`, wasCutOffLeader),
	form("leader that is cut off", `NODE is cut off\. It was last seen as the leader`, wasCutOffLeader),
	// Several faults of one name can overlap, so the sentence must say which one it means.
	form("fault that changes", `The fault partition (?:\(.*?\) )?is being (?:healed|injected)`, func(f *facts, s said) bool {
		return slices.ContainsFunc(f.history, func(e histories.Event) bool {
			if e.Fault == nil || e.Time > s.to+reaction {
				return false
			}
			inWords := timeline.DetailOf(e.Fault.Detail, e.Fault.Cut, f.nodes)
			return strings.Contains(s.words, "("+inWords+")") || strings.Contains(s.words, "("+e.Fault.Detail+")")
		})
	}),
	form("end of a process", `A crash ends (?:n\d+(?:, | and ))*NODE\.`, wasRunning),
	form("end of a process", `A crash ends NODE(?:,| and) `, wasRunning),
	form("end of a process", `NODE was stopped by a fault WHEN`, wasRunning),
	form("time of an exit", `by UNTIL NODE exited`, hadExited),
	form("time of an exit", `NODE had exited by UNTIL|NODE has exited\.$`, hadExited),
	form("restart with a snapshot", `NODE restart(?:s|ed) with a snapshot(?: WHEN)?`, func(f *facts, s said) bool {
		return f.has(s.node, invariants.SnapTake, beforeRun, s.to+reaction) ||
			f.has(s.node, invariants.SnapInstall, beforeRun, s.to+reaction) || bootsFromSnapshot(f, s)
	}),
	form("restart with a snapshot", `NODE restart(?:s|ed) from a snapshot(?: WHEN)?`, bootsFromSnapshot),
	form("pause of a process", `A pause stops (?:n\d+(?:, | and ))*NODE\.`, wasRunning),
	form("pause of a process", `NODE resumed WHEN`, func(f *facts, s said) bool {
		return slices.ContainsFunc(f.pausesOf(s.node), func(step histories.FaultInterval) bool {
			return (step.First(histories.Heal).Time - s.to).Abs() <= rounding
		})
	}),
	form("pause at an answer", `NODE was paused at the time of the answer of OTHER`, func(f *facts, s said) bool {
		return slices.ContainsFunc(f.history, func(e histories.Event) bool {
			return e.Process >= 0 && e.Type == histories.OK && e.Node == s.other && e.Time <= s.to && f.isPaused(s.node, e.Time)
		})
	}),
	form("fault of a disk", `disk of NODE becomes slow`, diskFault("slow")),
	form("fault of a disk", `disk of NODE stalls`, diskFault("stall")),
	form("fault of a disk", `disk of NODE (?:returns|has begun to return) errors|NODE (?:gets|got) errors from its disk`,
		diskFault("", "error", "fsyncgate", "full")),
	form("place of a loss", `NODE\S* voted for \S+ in term TERM, but lost the vote in a restart`, keptVoteUntilRestart),
	form("messages of a stall", `FROM to UNTIL, NODE sent OTHER (?:[\w, ]* )?COUNT heartbeats`, func(f *facts, s said) bool {
		return f.sent(s, "MsgHeartbeat", -rounding) <= s.count && s.count <= f.sent(s, "MsgHeartbeat", rounding)
	}),
	form("messages of a stall", `FROM to UNTIL, NODE sent OTHER [\w, ]*no append`, func(f *facts, s said) bool {
		return f.sent(s, "MsgApp", -rounding) == 0
	}),
}

// endingFaults have ended the processes of all their targets when they take effect.
var endingFaults = []string{"kill", "term", "kill-at", "power-failure", "amnesia", "crash-loop"}

// wasRunning reports whether a node had started since the last fault that ended it before a time.
func wasRunning(f *facts, s said) bool {
	return !slices.ContainsFunc(f.faults, func(step histories.FaultInterval) bool {
		end := step.First(histories.TookEffect)
		isEarlier := end.Happened() && end.Time < s.to && slices.Contains(endingFaults, end.Fault.Name) &&
			slices.Contains(end.Fault.Nodes, s.node)
		return isEarlier && !f.has(s.node, invariants.Boot, end.Time, s.to) && !f.exits(s.node, end.Time, s.to)
	})
}

// hadExited reports whether a process had ended by itself at a time, and has traced nothing more.
func hadExited(f *facts, s said) bool {
	next := slices.IndexFunc(f.events[s.node], func(e traced) bool { return e.at > s.to+rounding })
	return f.exits(s.node, beforeRun, s.to+rounding) && (next < 0 || f.events[s.node][next].Kind == invariants.Boot)
}

// isGone reports whether a process had ended by itself before a time, and no poll has reached its node since.
func (f *facts) isGone(node string, at time.Duration) (isGone bool) {
	for _, e := range f.history {
		switch {
		case e.Node != node || e.Time > at:
		case e.F == histories.Exited:
			isGone = e.Time < at
		case e.Status != nil && e.Status.Up:
			isGone = false
		}
	}
	return isGone
}

// bootsFromSnapshot reports whether a node had read a snapshot at a start by some time.
func bootsFromSnapshot(f *facts, s said) bool {
	return slices.ContainsFunc(f.find(s.node, invariants.Boot, 0, s.to+reaction), func(e traced) bool {
		return e.SnapIndex > 0
	})
}

// diskFault returns the test of the claim that the disk of a node had got a fault of one of some kinds.
func diskFault(kinds ...string) func(*facts, said) bool {
	return func(f *facts, s said) bool {
		return slices.ContainsFunc(f.faults, func(step histories.FaultInterval) bool {
			began := step.First(histories.TookEffect)
			return began.Happened() && began.Time <= s.to && began.Fault.Name == "disk" &&
				slices.Contains(began.Fault.Nodes, s.node) && slices.Contains(kinds, began.Fault.Params["kind"])
		})
	}
}

// sent counts the messages of a type from one node of a sentence to the other, in its period with a margin.
func (f *facts) sent(s said, kind string, margin time.Duration) int {
	return len(lists.Filter(f.messages, func(m loglines.PeerMessage) bool {
		isInTime := s.from-margin <= m.At && m.At <= s.to+margin
		return isInTime && !m.IsReceived && m.From == s.node && m.To == s.other && strings.Fields(m.Text)[0] == kind
	}))
}

func hadBeenElected(f *facts, s said) bool { return f.wasElected(s.node, s.term, beforeRun, s.to) }

// wasCutOffLeader reports whether a node had been elected, and exchanged messages with at most half of the nodes.
func wasCutOffLeader(f *facts, s said) bool {
	isInMinority := func(cut []string) bool {
		reached := lists.Filter(f.nodes, func(other string) bool {
			return !slices.Contains(cut, s.node+">"+other) && !slices.Contains(cut, other+">"+s.node)
		})
		return 2*len(reached) <= len(f.nodes) || f.hasChangedMembers(s.to)
	}
	return hadBeenElected(f, s) && (f.hasProbedLinks(s.to) || slices.ContainsFunc(f.cutsIn(s.to, s.to), isInMinority))
}

// hasChangedMembers reports whether a node had applied a change of the members since the clients began.
func (f *facts) hasChangedMembers(until time.Duration) bool {
	return slices.ContainsFunc(f.nodes, func(node string) bool { return f.has(node, invariants.ConfApply, 0, until) })
}

func leadsThen(f *facts, s said) bool { return f.leads(s.node, s.term, s.to) }

// restartedInTerm reports whether a node started between the first two elections of a term.
func (f *facts) restartedInTerm(node string, term uint64) bool {
	times := f.electionsOf(term)
	return len(times) > 1 && f.has(node, invariants.Boot, times[0], times[1])
}

// exits reports whether a process ended by itself in a period, which may be before it has traced its start.
func (f *facts) exits(node string, from, to time.Duration) bool {
	return slices.ContainsFunc(f.history, func(e histories.Event) bool {
		return e.F == histories.Exited && e.Node == node && from-rounding <= e.Time && e.Time <= to
	})
}

// keptVoteUntilRestart reports whether the last write of a node before a start without its vote still had that vote.
func keptVoteUntilRestart(f *facts, s said) bool {
	isStored := false
	for _, e := range f.events[s.node] {
		switch {
		case e.Term != s.term:
		case e.Kind == invariants.Persist:
			isStored = e.Vote != ""
		case e.Kind == invariants.VotePersist:
			isStored = true
		case e.Kind == invariants.Boot && isStored:
			return true
		}
	}
	return false
}
