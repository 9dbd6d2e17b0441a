// Package userns lets a user without root mount the disk layer, in a user namespace.
//
// The processes there keep their user, their network and their view of the files. But no setuid program such as sudo
// works for them, so only the agents of a run with faults of the disk enter such a namespace.
package userns

// Argument is the last argument of an agent that is to work in a namespace.
const Argument = "mounts"
