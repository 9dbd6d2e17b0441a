// Package grounds says why an observation that looks like a violation may be set aside.
//
// A bug usually resembles some correct habit, so a harmless explanation is not enough. A run stays valid only if the
// explanation rests on a fact that the run has recorded, on a statement of the user, or on a control without faults
// that shows the same behaviour. Any other explanation is a guess, and makes the run unknown.
//
// An [Excuse] can only be made together with its ground, and it has no field for a verdict. The table of excuses uses
// it for findings, and package aside for what a check sets aside before there is a finding. The comment of a package
// lists each of its excuses that keeps a run valid, which ci/lint enforces.
//
// # Limits
//
// Reaching a limit is no ground either. A run is at best unknown if it reaches the limit of an answer, of a line of a
// trace, of the output of a user's check, of the records of a library or a state machine, or of the search for an
// order. The same holds if a log has too many lines that a checker looks for, if the last messages of a process are too
// long to read whole, or if all listed findings of a checker are excused and it had more. The live checkers simply stop
// at their limits, because the complete history is still judged.
package grounds

// Ground is what an excuse rests on. Run directories store these values.
type Ground string

// These are all grounds.
const (
	Fact      Ground = "fact"
	Statement Ground = "statement"
	Control   Ground = "control"
	Guess     Ground = "guess"
)

// Suffices reports whether a run can be valid on this ground. That is false for a ground of a newer build too.
func (g Ground) Suffices() bool { return g == Fact || g == Statement || g == Control }

// Excuse is a named reason to set an observation aside. The zero value is a guess.
type Excuse struct {
	name   string
	ground Ground
	remedy string
}

// ByFact returns an excuse that follows from what the run has recorded, such as a fault or a repeated request.
func ByFact(name string) Excuse { return Excuse{name: name, ground: Fact} }

// ByStatement returns an excuse that follows from a line of the system file, or from a flag.
func ByStatement(name string) Excuse { return Excuse{name: name, ground: Statement} }

// ByControl returns an excuse for a behaviour that the system has also shown without faults.
func ByControl(name string) Excuse { return Excuse{name: name, ground: Control} }

// ByGuess returns an excuse that may be true, but that nothing proves. The remedy tells the user how to settle the
// question, as in "add `shown-by: get` to the change put". It names a line of the system file if there is one.
func ByGuess(name, remedy string) Excuse { return Excuse{name: name, ground: Guess, remedy: remedy} }

// Unless returns the excuse with a remedy, for an observation that would be judged if the system file promised more.
// The verdict line names such an observation, because the user may not know that the promise is missing.
func (e Excuse) Unless(remedy string) Excuse {
	e.remedy = remedy
	return e
}

// Name identifies the excuse in run directories and in the manual.
func (e Excuse) Name() string { return e.name }

// Ground returns what the excuse rests on.
func (e Excuse) Ground() Ground {
	if e.ground == "" {
		return Guess
	}
	return e.ground
}

// Remedy says how the user can have the observation judged. Every guess has one.
func (e Excuse) Remedy() string { return e.remedy }
