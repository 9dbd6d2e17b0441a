package loglines

import "strings"

// A node reports a failed hook in a line of its log, which has the check and the cause after these texts.
const (
	HookFailurePrefix    = "[capsize: the hook for "
	HookFailureSeparator = " has failed: "
)

// HookFailure says that a check is lost, because its hook has failed.
type HookFailure struct {
	Check, Note string
}

// ReadHookFailure returns the failure that a line of a node's log reports, if it does.
func ReadHookFailure(line string) (failure HookFailure, found bool) {
	_, report, found := strings.Cut(line, HookFailurePrefix)
	if !found {
		return failure, false
	}
	check, cause, found := strings.Cut(report, HookFailureSeparator)
	return HookFailure{Check: check, Note: strings.TrimSuffix(strings.TrimSpace(cause), "]")}, found
}
