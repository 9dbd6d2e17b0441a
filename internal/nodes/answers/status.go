package answers

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// The status of an answer is one number for both transports: an HTTP status, or 1000 plus a gRPC code. Histories store
// it in 16 bits.

// These two stand for an answer that has no status on which a rule could rely. They are below all statuses of HTTP.
const (
	// Malformed is an answer that violates its protocol, or whose coding is unknown.
	Malformed = 1 + iota
	// Incomplete is an answer whose header has arrived, but whose body has not ended.
	Incomplete
)

// These are the statuses of gRPC's standard codes.
const (
	GRPCOK = 1000 + iota
	GRPCCancelled
	GRPCUnknown
	GRPCInvalidArgument
	GRPCDeadlineExceeded
	GRPCNotFound
	GRPCAlreadyExists
	GRPCPermissionDenied
	GRPCResourceExhausted
	GRPCFailedPrecondition
	GRPCAborted
	GRPCOutOfRange
	GRPCUnimplemented
	GRPCInternal
	GRPCUnavailable
	GRPCDataLoss
	GRPCUnauthenticated
)

// GRPCCodes has the names of the standard codes, by their numbers.
var GRPCCodes = []string{
	"OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS",
	"PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED",
	"INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED",
}

const maxGRPCCode = math.MaxUint16 - GRPCOK

// GRPCStatus returns the status of a gRPC code. Some servers invent codes, and one that is too large counts as UNKNOWN.
func GRPCStatus(code uint32) int {
	if code > maxGRPCCode {
		return GRPCUnknown
	}
	return GRPCOK + int(code)
}

// ParseGRPCCode returns the status of a code that is given by its number or by its name, such as NOT_FOUND or NotFound.
func ParseGRPCCode(text string) (status int, ok bool) {
	if code, err := strconv.ParseUint(text, 10, 32); err == nil {
		return GRPCStatus(uint32(code)), code <= maxGRPCCode
	}
	plain := strings.NewReplacer("_", "", "-", "", "CANCELED", "CANCELLED").Replace
	code := slices.IndexFunc(GRPCCodes, func(name string) bool { return plain(name) == plain(strings.ToUpper(text)) })
	return GRPCOK + code, code >= 0
}

// StatusName returns a status as a rule names it, such as 409 or NOT_FOUND.
func StatusName(status int) string {
	switch code := status - GRPCOK; {
	case code < 0:
		return strconv.Itoa(status)
	case code < len(GRPCCodes):
		return GRPCCodes[code]
	default:
		return strconv.Itoa(code)
	}
}

// StatusKey returns the key under which a rule names a status.
func StatusKey(status int) string {
	if status >= GRPCOK {
		return "code"
	}
	return "status"
}

// Condition returns the part of a rule that matches a status, such as "status: 409" or "code: NOT_FOUND".
func Condition(status int) string { return StatusKey(status) + ": " + StatusName(status) }

// IsSuccess reports whether a status is 2xx or OK.
func IsSuccess(status int) bool { return status/100 == 2 || status == GRPCOK }

// IsNotFound reports whether a status is 404 or NOT_FOUND.
func IsNotFound(status int) bool { return status == 404 || status == GRPCNotFound }

// IsFull reports whether a status says that the server has too many requests or too little space.
func IsFull(status int) bool {
	return status == 429 || status == 507 || status == GRPCResourceExhausted
}
