package reports

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/judge/story"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/results"
)

// execution builds the run of a script on three nodes from statements such as "300 leads n2 2", which begin with their
// times in milliseconds. The first key is the decisive one.
type execution struct {
	Run
	partition *histories.Fault
}

func execute(t *testing.T, statements string) *Run {
	t.Helper()
	x := &execution{
		Dir: "run", Verdict: "invalid", Nodes: []string{"n1", "n2", "n3"}, Keys: &follow.Record{Nodes: map[string]follow.Node{}},
		Faults: histories.FaultEffects{
			"partition": {Links: true}, "clock": {ChangesProcessClock: true},
			"pause":         {Process: histories.ProcessPaused, Silences: true},
			"kill":          {Process: histories.ProcessEnded, Silences: true},
			"power-failure": {Process: histories.ProcessEnded, Silences: true},
		}}
	x.History = []histories.Event{{Process: histories.Observer, F: evidence.ScriptEvent, Key: evidence.ScriptBegan}}
	for _, node := range x.Nodes {
		x.observe(node, follow.Stored, 99, 0)
	}
	for i, statement := range strings.Split("0 leads n1 1;"+statements, ";") {
		x.do(i, strings.Fields(statement))
	}
	slices.SortStableFunc(x.History, func(a, b histories.Event) int { return cmp.Compare(a.Time, b.Time) })
	for i := range x.History {
		x.History[i].Index = i
	}
	all := []checkers.Checker{&linearizability.Checker{Object: linearizability.Register}, new(consensus.Leaders), &processes.Exits{NoSetup: true}}
	x.Results = judging.JudgeAll(t.Context(), &checkers.Run{Nodes: x.Nodes, History: x.History}, all)
	x.Title, x.Kind = TitleOf(&x.Run)
	return &x.Run
}

func (x *execution) do(id int, words []string) {
	number := func(i int) int64 {
		n, _ := strconv.ParseInt(words[i], 10, 64)
		return n
	}
	at, verb, node := time.Duration(number(0))*time.Millisecond, words[1], words[2]
	fault := func(f histories.Fault, phase histories.Phase, at time.Duration) {
		f.Phase = phase
		x.History = append(x.History, histories.Event{Time: at, Process: histories.Nemesis, Type: histories.Info, Fault: &f})
	}
	switch verb {
	case "leads", "follows":
		status := &histories.Status{Up: true, Role: strings.TrimSuffix(verb, "s") + "er", Term: uint64(number(3))}
		x.History = append(x.History, histories.Event{Time: at, Process: histories.Observer, Type: histories.Info, Node: node, Status: status})
	case "isolate":
		if x.partition != nil {
			fault(*x.partition, histories.Heal, at)
			fault(*x.partition, histories.Healed, at)
		}
		if node == "nobody" {
			x.partition = nil
			return
		}
		x.partition = &histories.Fault{ID: id, Name: "partition"}
		for _, other := range x.Nodes {
			if other != node {
				x.partition.Cut = append(x.partition.Cut, node+">"+other, other+">"+node)
			}
		}
		fault(*x.partition, histories.TookEffect, at)
	case "kill", "power-failure", "clock", "pause": // until a time
		f := histories.Fault{ID: id, Name: verb, Nodes: []string{node}}
		fault(f, histories.TookEffect, at)
		fault(f, histories.Healed, time.Duration(number(3))*time.Millisecond)
	case "torn", "remove": // likewise
		f := histories.Fault{ID: id, Name: verb, Nodes: []string{node}}
		if verb == "torn" {
			f.Name, f.Params = "disk", map[string]string{"kind": "torn-last"}
		}
		fault(f, histories.TookEffect, at)
		fault(f, histories.Heal, time.Duration(number(3))*time.Millisecond)
	case "installed", "taken", "sent":
		x.History = append(x.History, histories.Event{
			Time: at, Since: at, Process: histories.Observer, Type: histories.Info, F: evidence.SnapshotEvent, Key: verb,
			Node: node, Error: "snapshot " + verb,
		})
	case "interrupts":
		x.History = append(x.History, histories.Event{
			Time: at, Process: histories.Observer, Type: histories.Info, F: evidence.ScriptEvent, Key: verb,
			Error: strings.Join(words[2:], " "),
		})
	case "transfer":
		e := evidence.Request(verb, node)
		e.Time, e.Process, e.Type = at, histories.Observer, histories.Info
		x.History = append(x.History, e)
	case "exits": // with the rest as its last lines, which bars separate
		exit := &histories.Exit{Code: 1, Tail: strings.Split(strings.Join(words[3:], " "), "|")}
		x.History = append(x.History, histories.Event{
			Time: at, Process: histories.Observer, Type: histories.Info, F: histories.Exited, Node: node, Exit: exit,
			Error: node + " exited", Status: new(histories.Status),
		})
	case "stored", "synced", "gone":
		for one := range strings.SplitSeq(node, ",") {
			x.observe(one, keyscan.Kind(verb), number(3), at)
		}
	default:
		x.request(id, verb, node, follow.NthKey(number(3)), at, time.Duration(number(len(words)-1))*time.Millisecond)
	}
}

func (x *execution) observe(node string, kind keyscan.Kind, key int64, at time.Duration) {
	change := follow.Change{Kind: kind, Keys: keyscan.KeysOf(follow.NthKey(key)), After: at, By: at}
	x.Keys.Nodes[node] = follow.Node{Changes: append(x.Keys.Nodes[node].Changes, change), Until: time.Hour}
}

func (x *execution) request(process int, verb, node string, key follow.Key, call, until time.Duration) {
	value := histories.Int(int64(key))
	invoke := histories.Event{Time: call, Process: process, Type: histories.Invoke, F: "read", Key: key.String(), Node: node}
	invoke.Final = strings.HasPrefix(verb, "finally-")
	if verb == "acknowledges" || verb == "accepts" || verb == "denies" {
		invoke.F, invoke.Value = "write", value
	}
	if verb == "deletes" {
		invoke.F = "delete"
	}
	answer := invoke
	answer.Time, answer.Type = until, histories.OK
	switch verb {
	case "accepts":
		answer.Type = histories.Info
	case "denies":
		answer.Type = histories.Fail
	case "returns", "finally-returns":
		answer.Value = value
	}
	x.History = append(x.History, invoke, answer)
}

const (
	missedByN2 = "; 2000 misses n2 1 2010; 3000 finally-misses n2 1 3010"
	// n1 and n3 commit the write without n2.
	committed = "100 isolate n2; 200 acknowledges n1 1 220; 210 stored n1,n3 1; "
	// n1 stores the write alone, and n2 takes over.
	stranded = "100 isolate n1; 210 stored n1 1; 600 leads n2 2; "
	figure8  = stranded + "200 accepts n1 1 500; 700 isolate n2; 1000 leads n1 3; 1100 stored n3 1; 1200 returns n1 1 1210; " +
		"1300 isolate n1; 1800 leads n2 4"
	// n2 leads first and gets a tail. It then stores the write of n1, and is elected again.
	tailOfN2 = "10 leads n2 2; 20 isolate n2; 30 accepts n2 2 90; 400 leads n1 4; 500 acknowledges n1 1 520; 510 stored n1,n3 1; "
)

func TestThePathOfAWriteTellsBugsWithOneSymptomApart(t *testing.T) {
	for name, c := range map[string]struct {
		statements   string
		mechanism    evidence.Mechanism
		cause, wrong string // wrong is in the first step that is marked
	}{
		"a leader commits alone": {
			stranded + "200 acknowledges n1 1 220" + missedByN2, evidence.CommitWithoutMajority,
			"although n1 was cut off from a majority. n1 stored the key of the write at 0.210 s.", "stored only on n1",
		},
		"it has led before": {
			"20 isolate n1; 30 accepts n1 2 90; 50 isolate nobody; 60 leads n1 3; 100 isolate n1; 200 acknowledges n1 1 220; " +
				"210 stored n1 1; 600 leads n2 4" + missedByN2, evidence.StaleMatchIndex, "and never acknowledged it", "n1 acknowledges",
		},
		"a request outlives its leader": {
			stranded + "200 acknowledges n1 1 820; 800 isolate nobody; 810 gone n1 1" + missedByN2, evidence.OverwrittenRequest,
			"n2 was seen as the leader of term 2 at 0.600 s", "No link between nodes is cut. n1 acknowledges",
		},
		"its entry had been replaced": {
			stranded + "200 acknowledges n1 1 820; 700 acknowledges n2 2 720; 800 isolate nobody; 810 stored n1 2" + missedByN2,
			evidence.OverwrittenRequest, "n2 was seen as the leader of term 2 at 0.600 s", "n1 acknowledges",
		},
		"its entry was still there": {
			stranded + "200 acknowledges n1 1 820; 700 acknowledges n2 2 720; 800 isolate nobody; 900 stored n1 2" + missedByN2,
			evidence.NotApplied, "its own uncommitted entry", "n1 acknowledges",
		},
		"figure 8": {figure8 + missedByN2, evidence.OldEntryCounted, "and n3 at 1.100 s", "n1 answers a read that shows the write"},
		"figure 8, but an entry of the new term was committed": {
			figure8 + "; 1110 acknowledges n1 2 1150" + missedByN2, evidence.OutdatedLeader, "term 4 without the write", "n2 is seen",
		},
		"a vote for an older log": {
			committed + "300 isolate n1; 900 leads n2 2; 890 gone n3 1" + missedByN2, evidence.OutdatedLeader,
			"the leader of term 2 without the write", "n1 is cut off. It was last seen as the leader. n2 is seen as the leader of term 2 without",
		},
		"a voter follows the old leader": {
			"50 isolate n1; 90 leads n2 2; " + committed + "300 isolate n1; 900 leads n2 3" + missedByN2, evidence.OldLeaderAccepted,
			"leader in term 1. n2 was seen as the leader of term 2", "n3 stores the key of the write",
		},
		"no fsync": {
			committed + "230 power-failure n3 400; 240 gone n3 1; 300 isolate n1; 900 leads n2 2" + missedByN2, evidence.Unsynced,
			"files of n3 at 0.240 s. n3 had a power failure at 0.230 s", "The power of n3 fails",
		},
		"a snapshot without fsync": {
			committed + "215 synced n3 1; 230 power-failure n3 400; 240 gone n3 1; 900 leads n2 2" + missedByN2,
			evidence.UnsyncedSnapshot, "had synced it", "later missing from n3",
		},
		"a buffer": {
			"100 isolate n2; 200 acknowledges n1 1 220; 210 stored n1 1; 230 kill n3 400; 900 leads n2 2" + missedByN2,
			evidence.LostAtRestart, "n3 was not seen to store it in time", "n2 answers a read",
		},
		"a follower truncates": {
			"100 isolate n3; 200 acknowledges n1 1 220; 210 stored n1,n2 1; 300 gone n2 1; 400 isolate n1; 900 leads n2 2" + missedByN2,
			evidence.EntryRemoved, "disappeared from the files of n2", "n2 removes the write",
		},
		"it truncates a log that only grows": {
			"100 isolate n3; 200 acknowledges n1 1 220; 210 stored n1,n2 1; 400 isolate n1; 900 leads n2 2" + missedByN2,
			evidence.EntryRemoved, "n2 had the key in its files", "although its files contain the key",
		},
		"a follower commits its tail": {
			tailOfN2 + "600 isolate n3; 700 stored n2 1; 900 leads n2 5" + missedByN2, evidence.NotApplied,
			"may have applied that write instead.", "although its files contain the key",
		},
		"a leader has committed its tail": {
			tailOfN2 + "40 isolate n1; 200 leads n2 3; 250 isolate n2; 600 isolate n3; 700 stored n2 1; 900 leads n2 5" + missedByN2,
			evidence.OldEntryCounted, "instead. n2 was seen as the leader of term 3", "although its files contain the key",
		},
	} {
		r := execute(t, c.statements)
		cause, steps := r.Cause(), r.failureStory().Steps
		if cause.Mechanism != c.mechanism || !strings.Contains(cause.Text, c.cause) || cause.LookAt == "" {
			t.Errorf("%s: the cause is %+v", name, cause)
		}
		wrong := slices.IndexFunc(steps, func(s story.Step) bool { return s.IsWrong })
		if wrong < 0 || !strings.Contains(steps[wrong].Text, c.wrong) || len(steps) > 6 || r.Kind != "lost-write" {
			t.Errorf("%s: %s:\n%s", name, r.Title, written(t, plainText, r))
		}
	}
}

func TestALatePollGivesNoCopyToANodeThatWasCutOff(t *testing.T) {
	r := execute(t, committed+"300 isolate n1; 900 leads n2 2; 2020 isolate nobody; 2030 stored n2 1"+missedByN2)
	for _, node := range []string{"n2", "n3"} {
		changes := r.Keys.Nodes[node].Changes
		changes[1].After = 205 * time.Millisecond
		changes[1].By += 20 * time.Millisecond
	}
	if c := r.Cause(); !strings.HasSuffix(c.Text, "n1 stored the key of the write at 0.210 s, and n3 between 0.205 s and 0.230 s.") {
		t.Errorf("the cause is %+v", c)
	}
}

func TestAKeyThatAReadMayHaveBroughtIsNoCopyOfTheWrite(t *testing.T) {
	for stored, isCopy := range map[string]bool{"1900": true, "1960": false} {
		r := execute(t, stranded+"200 acknowledges n1 1 220; 1950 misses n3 1 2050; "+stored+" stored n2 1"+missedByN2)
		steps := r.failureStory().Steps
		isDrawn := steps[len(steps)-1].Nodes[1].Copy == story.Stored
		if isTold := strings.Contains(r.Cause().Text, ", and n2 at"); isTold != isCopy || isDrawn != isCopy {
			t.Errorf("stored at %s ms:\n%s", stored, written(t, plainText, r))
		}
	}
}

func TestAKeyThatAReadMayHaveBroughtBeforeTheAnswerIsNoCopyOfTheWrite(t *testing.T) {
	r := execute(t, stranded+"200 acknowledges n1 1 820; 600 misses n3 1 700; 650 stored n2 1; 650 stored n3 1"+missedByN2)
	text := written(t, plainText, r)
	wants(t, text, "can have stored")
	lacks(t, text, "which is stored on", "its files contain the key")
}

func TestWithoutTheFilesACauseClaimsOnlyWhatTheLinksShow(t *testing.T) {
	for statements, want := range map[string]evidence.Mechanism{
		stranded + "200 acknowledges n1 1 820; 800 isolate nobody": evidence.OverwrittenRequest,
		figure8: evidence.OldEntryCounted,
		committed + "300 isolate n1; 900 leads n2 2": "", // a vote, or a follower that has truncated its log
	} {
		r := execute(t, statements+missedByN2)
		r.Keys = nil
		c := r.Cause()
		if c.Mechanism != want || strings.HasPrefix(c.Certainty, "possible") != (want != "") || strings.Contains(c.Text, "stored") {
			t.Errorf("%s: %+v", statements, c)
		}
		page := written(t, WriteHTML, r)
		lacks(t, page, `class="copy`)
		if strings.Contains(page, "Likely cause") != (want != "") {
			t.Errorf("%s: the page has a cause: %t", statements, want == "")
		}
	}
}

func TestFilesThatAreSeenOnlyInPartDateNoCopy(t *testing.T) {
	for _, seen := range []follow.Node{{}, {Partial: true}, {Late: true}} {
		isPartial := seen.Partial || seen.Late
		r := execute(t, "200 acknowledges n1 1 220; 400 stored n1,n2,n3 1; 500 kill n2 600"+missedByN2)
		node := r.Keys.Nodes["n2"]
		node.Partial, node.Late = seen.Partial, seen.Late
		r.Keys.Nodes["n2"] = node
		if text := written(t, plainText, r); strings.Contains(text, "stored") == isPartial {
			t.Errorf("the files are seen in part: %t\n%s", isPartial, text)
		}
	}
}

func TestAStoryTellsATornWriteOnce(t *testing.T) {
	steps := execute(t, "100 torn n2 150; 200 kill n2 500; 520 exits n2 panic: bad checksum").failureStory().Steps
	if torn := lists.Filter(steps, func(s story.Step) bool { return strings.Contains(s.Text, "torn") }); len(torn) != 1 {
		t.Errorf("the steps about the torn write are %+v", torn)
	}
}

func TestAStoryHasTheLastSnapshotThatItsNodeHasInstalled(t *testing.T) {
	r := execute(t, "100 installed n2; 300 installed n2; 400 taken n2; 500 sent n2; 600 clock n2 700; 800 pause n2 900; "+
		"1000 transfer n2; 1100 kill n2 1200; 9000 exits n2 fatal: boom")
	text := written(t, plainText, r)
	wants(t, text, `0.300 s   n2 logs "snapshot installed"`)
	lacks(t, text, "0.100 s")
}

func TestAWriteThatIsReturnedAgainWasNotLost(t *testing.T) {
	const deposed = "100 isolate n1; 600 leads n2 2; 700 acknowledges n2 1 720; 710 stored n2,n3 1; 800 misses n1 1 810; " +
		"900 isolate nobody; 1000 returns n2 1 1010"
	for statements, want := range map[string]evidence.Mechanism{
		deposed:                        evidence.UnconfirmedRead,
		deposed + "; 150 clock n1 900": evidence.ClockLease,
		committed + "300 isolate n1; 900 leads n3 2; 910 misses n3 1 920; 1000 returns n3 1 1010": evidence.EarlyRead,
	} {
		if r := execute(t, statements); r.Kind != "stale-read" || r.Cause().Mechanism != want {
			t.Errorf("%s: %s: %+v", statements, r.Title, r.Cause())
		}
	}
}

func TestTwoLeadersAreAForgottenVoteOnlyAfterARestart(t *testing.T) {
	for between, want := range map[string]evidence.Mechanism{
		"100 kill n3 200": evidence.TwoLeaders, "600 kill n3 700": evidence.ForgottenVote,
	} {
		r := execute(t, "500 leads n1 2; 900 leads n2 2; "+between)
		steps := r.failureStory().Steps
		if r.Cause().Mechanism != want || len(steps) == 0 || !strings.HasSuffix(steps[len(steps)-1].Text, "n2 is seen as the leader of term 2 too.") {
			t.Errorf("%s: %+v\n%+v", between, r.Cause(), steps)
		}
	}
}

func TestTheCauseOfAStallIgnoresANodeThatIsCutOff(t *testing.T) {
	stall := func(statements string) *Run {
		r := execute(t, "100 isolate n3; 200 accepts n1 1 9000; 210 stored n1 1; 300 follows n2 1; "+statements)
		silence := checkers.Silence{Quorum: []string{"n1", "n2"}, From: 200 * time.Millisecond, To: 9 * time.Second}
		e := &checkers.ServingEvidence{Bound: 5 * time.Second, Silent: []checkers.Silence{silence}}
		r.Results = []checkers.Result{{Checker: "quorum-serves", Verdict: checkers.Invalid, Evidence: e}}
		return r
	}
	r := stall("4000 follows n3 60")
	if c := r.Cause(); c.Mechanism != evidence.StalledReplication || !strings.Contains(c.Text, "the files of n2") {
		t.Errorf("a lasting leader: %+v", c)
	}
	if c := stall("4000 follows n1 60; 4000 follows n2 60").Cause(); c.Mechanism != evidence.StalledElection {
		t.Errorf("rising terms: %+v", c)
	}
	for statements, want := range map[string]evidence.Mechanism{
		"4000 follows n1 2": evidence.StalledElection,
		"4000 follows n1 3": evidence.UnlearnedTerm,
	} {
		if c := stall(statements).Cause(); c.Mechanism != want {
			t.Errorf("%s: %+v", statements, c)
		}
	}
	wants(t, written(t, plainText, r), "✗ At least since 0.100 s, n3 is cut off. No operation succeeds at n1 and n2")
}

func TestThePanelsShowRolesLinksAndCopies(t *testing.T) {
	r := execute(t, figure8+missedByN2)
	var got []string
	for _, panel := range viewStory(r.failureStory()).Panels {
		var nodes []string
		for _, box := range panel.Boxes {
			nodes = append(nodes, box.Role[:min(1, len(box.Role))]+histories.InTerm("%d", box.Term)+strings.Repeat("*", int(box.Copy)))
		}
		connected := slices.IndexFunc(panel.Links, func(l storyLink) bool { return !l.IsCut })
		got = append(got, strings.Join(nodes, ",")+" "+[]string{"n1-n2", "n1-n3", "n2-n3"}[connected])
	}
	want := []string{
		"l1,, n2-n3", "l1*,l2, n2-n3", "l3*,l2, n1-n3", "l3*,l2,* n1-n3", "l3*,l4,* n2-n3", "l3*,l4,* n2-n3",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the panels are %q, want %q", got, want)
	}
	wants(t, written(t, WriteHTML, r), `<ol class="panels of-6">`, "has the key of the write of k7000001 in its files")
	wants(t, written(t, WriteSummary, r), "6. At 2.010 s: n2 answers a read without the write.")
}

func TestAFailureFitsOnOneScreenAndBeginsWithAWrongSetup(t *testing.T) {
	r := execute(t, figure8+missedByN2)
	r.Notes = append(verdict.ModelNotes(r.Results), "the system file has changed")
	wants(t, written(t, plainText, r), "note     the system file has changed")
	lacks(t, written(t, plainText, r), "setup", "consistency models")
	problems := &checkers.FaultsEvidence{Bypassed: 1, Problems: []string{strings.Repeat("use .Dial, ", 20)}}
	r.Results = append(r.Results, checkers.Result{Checker: "faults", Verdict: checkers.Unknown, Evidence: problems})
	search := &results.Exploration{Verdict: "invalid", Failures: []results.Failure{{Title: r.Title, Run: &r.Run}}}
	var found strings.Builder
	if err := WriteText(&found, search, false); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{written(t, plainText, r), found.String()} {
		_, failure, _ := strings.Cut(text, r.Title)
		lines := strings.Split(strings.TrimSpace(failure), "\n")
		isLong := func(line string) bool { return utf8.RuneCountInString(line) > 150 }
		if !strings.HasPrefix(lines[0], "setup    use .Dial") || len(lines) > 24 || slices.ContainsFunc(lines, isLong) {
			t.Errorf("the failure is:\n%s", failure)
		}
	}
}
