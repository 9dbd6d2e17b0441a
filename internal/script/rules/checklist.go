package rules

// This file decides how the script of a rule is played, what its run says about the rule, and when a checklist
// passes.

import (
	"cmp"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// ScriptOf returns the script of a rule for a schedule, and the time limit of its run. election is about how long the
// system takes to replace a leader, and resets says whether the cluster can reset connections. The limit is generous,
// because most scripts end by themselves after a tenth of it.
func ScriptOf(rule Rule, election time.Duration, resets bool) (script *schedule.Script, limit time.Duration) {
	// No attempt begins in the second half of the limit, so lower values would leave a script fewer attempts.
	const (
		minLimit         = 2 * time.Minute
		limitInElections = 120
	)
	script = &schedule.Script{Rule: rule.Name, Election: election, Resets: resets}
	return script, max(minLimit, limitInElections*election).Round(time.Second)
}

// LineResult is what the test of a rule has shown. Saved searches have these values.
type LineResult string

// These are the possible results of a rule.
const (
	// Held means that the script has reached its situation in a valid run.
	Held LineResult = "held"
	// Violated means that the run has failed in a way that the rule forbids.
	Violated LineResult = "violated"
	// NotReached means that the run has shown nothing about the rule.
	NotReached LineResult = "not-reached"
	// NotApplicable means that the system or the cluster lacks something that the script needs.
	NotApplicable LineResult = "not-applicable"
)

// Line is the result of one rule.
type Line struct {
	Result LineResult
	// Why is the reason for the result. A rule that held has one only if its situation is unconfirmed.
	Why string
}

// LineOf returns the result of a rule whose run has no violation. undecided says why the run is not valid, and is "" if
// it is valid. mayHaveSnapshots says whether the run had a setting that makes snapshots frequent.
//
// The line describes only the rule. If the run has a finding that could not be proven, the line is merely NotReached,
// so the caller must also count the run's own verdict before it lets the checklist pass.
func LineOf(reach Reach, undecided string, mayHaveSnapshots bool) Line {
	// Without such a setting, a script cannot be expected to write enough for a snapshot.
	cannotForceSnapshot := reach.NoSnapshot && !mayHaveSnapshots
	switch {
	case reach.Unfit || cannotForceSnapshot:
		return Line{Result: NotApplicable, Why: reach.Why}
	case reach.Why != "" || undecided != "":
		return Line{Result: NotReached, Why: cmp.Or(reach.Why, undecided)}
	}
	return Line{Result: Held, Why: reach.Unobserved}
}

// LineCount has the number of rules with each result in a checklist.
type LineCount struct {
	Held int
	// Unconfirmed counts the rules among Held whose situation could not be observed.
	Unconfirmed int
	Violated    int
	NotReached  int
	// NotTried counts the rules for which a search had no time. They have no [Line], so the caller sets this field.
	NotTried      int
	NotApplicable int
}

// Add counts a line. An unconfirmed rule also counts as held.
func (c *LineCount) Add(line Line) {
	switch line.Result {
	case Held:
		c.Held++
		if line.Why != "" {
			c.Unconfirmed++
		}
	case Violated:
		c.Violated++
	case NotReached:
		c.NotReached++
	case NotApplicable:
		c.NotApplicable++
	}
}

// heldPerUnreached is how many rules must have held for each one that was not reached. A lower value would pass
// a checklist that has tested little, and a higher one would fail a correct system whose scripts miss by chance.
const heldPerUnreached = 3

// IsEnough reports whether so many rules have held that a checklist without a violation passes. Rules that were not
// tried or are not applicable do not count against it.
func (c LineCount) IsEnough() bool { return c.Held > 0 && c.Held >= heldPerUnreached*c.NotReached }

// String returns a summary such as "3 rules: 2 held, 0 violated, 0 not reached, 1 not applicable".
func (c LineCount) String() string {
	held := fmt.Sprint(c.Held-c.Unconfirmed, " held")
	if c.Unconfirmed > 0 {
		held += fmt.Sprintf(", %d unconfirmed", c.Unconfirmed)
	}
	missed := fmt.Sprint(c.NotReached, " not reached")
	if c.NotTried > 0 {
		missed += fmt.Sprintf(", %d not tried", c.NotTried)
	}
	all := words.Plural(c.Held+c.Violated+c.NotReached+c.NotTried+c.NotApplicable, "rule")
	return fmt.Sprintf("%s: %s, %d violated, %s, %d not applicable", all, held, c.Violated, missed, c.NotApplicable)
}
