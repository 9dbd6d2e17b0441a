package systems

import (
	"errors"
	"time"
)

// Properties are the capabilities that are plain data, and that an adapter and a system file state alike. The comment
// of each field is written for both, because "checker schema" shows it as the description of the key.
type Properties struct {
	// Image is a container image with the node's program. The container engine must already have the image. The image's
	// own command starts the node, unless the system file has `start` or `args`.
	Image string `yaml:"image,omitempty"`
	// OneAddress is true if a node must advertise the same address to all peers. Each node then gets a network namespace,
	// and uses `.Listen` instead of `.Dial`.
	OneAddress bool `yaml:"one-address"`
	// PeersByName is true if the nodes find each other by host name, and survive a change of their IP addresses.
	// `.Dial` then returns host names.
	PeersByName bool `yaml:"peers-by-name,omitempty"`
	// StartAfter starts the nodes one by one. With `serving`, each node waits until the previous node serves. With a
	// duration such as `2s`, it waits that long. By default all nodes start at once.
	StartAfter string `yaml:"start-after,omitempty"`
	// AdminTimeout is how long an administrative call may take, up to ten minutes. The default is between 0.5s and 10s,
	// and longer for a restore or a rebuild.
	AdminTimeout time.Duration `yaml:"admin-timeout,omitempty"`
	// Checksums is true if a node detects every flipped bit in its files and messages. A wrong answer after a flipped
	// bit is then a violation.
	Checksums bool `yaml:"checksums,omitempty"`
	// VoteLineAfterSync is true if a node logs a vote only after the vote is durable. A restart must then not undo a
	// logged vote.
	VoteLineAfterSync bool `yaml:"vote-line-after-sync,omitempty"`
}

// Serving is a value of [Properties].StartAfter. Restarts never wait, whatever that field says.
const Serving = "serving"

// unlimited is the text for a system that need not serve while faults last.
const unlimited = "none"

// ParseServeWithin parses how long a connected quorum may take until it serves. 0 stands for "none".
func ParseServeWithin(text string) (time.Duration, error) {
	if text == unlimited {
		return 0, nil
	}
	limit, err := time.ParseDuration(text)
	if err != nil || limit <= 0 || limit > time.Hour {
		return 0, errors.New("want a duration up to 1h, such as 10s, or none")
	}
	return limit, nil
}
