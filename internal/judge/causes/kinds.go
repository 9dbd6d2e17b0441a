package causes

// A Place is the part of an implementation in which a bug most likely is. It can be compared.
type Place struct {
	// Part is 0 if the evidence points to none.
	Part Part
	// Detail is the name of the function that a part concerns, or a checker's own words if the part is [Stated].
	Detail string
	// Aspects are further circumstances that matter for the part.
	Aspects Aspect
	// Layers are the one or two layers of the part. If the evidence fits more, both are empty.
	Layers [2]string
	// AfterEvent is the kind of an event that only the failed tests have, and AfterLine is such a log line. What the nodes
	// do after either comes before the part.
	AfterEvent, AfterLine string
}

// IsKnown reports whether the evidence points to a part.
func (p Place) IsKnown() bool { return p.Part != 0 }

func part(kind Part, layers ...string) Place {
	p := Place{Part: kind}
	copy(p.Layers[:], layers)
	return p
}

// stated returns the place that a checker has named. It has no part if the checker has named none.
func stated(words string, layers ...string) Place {
	if words == "" {
		return part(0, layers...)
	}
	return part(Stated, layers...).of(words)
}

func (p Place) of(detail string) Place {
	p.Detail = detail
	return p
}

// An Aspect is a set of circumstances.
type Aspect uint8

// These are the aspects of a place.
const (
	ChangedClock Aspect = 1 << iota
	LongPause
	UnsyncedVote
	ChangingMembers
)

// A Part is a duty of an implementation. reports/advice.go says what each one is.
type Part int

// These are the parts. EndOfParts follows the last one.
const (
	Stated Part = iota + 1
	CalledFunction
	RestoreFunction
	RecoverFunction
	FalseRefusals
	Redirects
	StatesAndRetries
	Retries
	RefusalsAndRetries
	MajorityOfWrite
	ReadConfirmation
	AppliedBeforeRead
	FirstCommit
	RetriesInProof
	AcknowledgedWrite
	Execution
	WaitForCommit
	ApplyAfterCommit
	CommitCount
	SyncOfVote
	VoteCount
	DeterminismAndRestore
	Determinism
	CatchUp
	RejectedVotes
	TermOfRejection
	StepDown
	Forwarding
	SnapshotAtStart
	MemberChange
	Compaction
	SendingSnapshot
	FailedSnapshot
	ReadAtInstallation
	StateAfterInstallation
	Installation
	InstalledState
	TornRecord
	DiskError
	SyncOfSnapshot
	SnapshotAndLog
	FilesAtStart
	SyncOfLog
	WritesBeforeAnswer
	MatchIndex
	WaitingRequest
	EarlierTerms
	OldAppends
	LogComparison
	Truncation
	SyncOfNewFiles
	WritesBeforeAcknowledgement
	FollowerCommit
	CompactedLogComparison
	RunningTerm
	StoredVote
	AcknowledgedAndTruncated
	DeterminismAndSnapshot
	NewMember
	AcknowledgedAndKept
	JointMajorities
	CommitRule
	EndOfParts
)

// A Ground says how sure a cause is, and why. reports/grounds.go says what each one is.
type Ground int

// These are the grounds, from the surest on. EndOfGrounds follows the last one.
const (
	ProvenByChecker Ground = iota + 1
	ProvenByHistory
	ProvenByAnswers
	ProvenAlone
	ProvenByCommands
	ProvenByResults
	ProvenByScript
	ProvenByStates
	LikelyShared
	LikelyRedirected
	LikelyPartitioned
	LikelyPaused
	LikelyByRoles
	LikelyNotLost
	LikelyInMachine
	LikelyAfterStep
	LikelyStuck
	LikelyRestored
	LikelyByLine
	LikelyFirstExit
	LikelyByFiles
	LikelyUnsynced
	PossiblySnapshot
	PossiblyByOrigin
	PossiblyNeededNode
	PossiblyWrongState
	PossiblyByTraces
	PossiblyWithoutFault
	PossiblyByPolls
	PossiblyByHistory
	PossiblyUnsynced
	EndOfGrounds
)

// IsProof reports whether a ground proves a violation.
func (g Ground) IsProof() bool { return g >= ProvenByChecker && g < LikelyShared }
