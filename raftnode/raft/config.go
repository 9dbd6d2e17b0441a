package raft

import (
	"errors"
	"fmt"
)

// NoLimit disables a size limit.
const NoLimit = ^uint64(0)

// Config configures a node. It does not list the members of the cluster: the snapshot and the log
// do, or on a first start the argument of Bootstrap.
type Config struct {
	ID uint64

	// ElectionTick is the minimum number of ticks that a follower waits for its leader before it
	// starts an election. The actual number is chosen at random from [ElectionTick, 2*ElectionTick)
	// each time. Ten times HeartbeatTick is a good value.
	ElectionTick int
	// HeartbeatTick is the number of ticks between two heartbeats of a leader.
	HeartbeatTick int

	Storage Storage
	// Applied is the last index that the state machine has applied; 0 if the state machine starts
	// from the snapshot or empty. It may exceed the stored commit index, which need not be synced:
	// an applied entry was committed.
	Applied uint64
	// AsyncStorageWrites makes Ready request storage work by messages to the local threads instead
	// of by Advance, which allows several writes in flight. See Ready.
	AsyncStorageWrites bool

	MaxSizePerMsg   uint64 // bytes of entries in a MsgApp; at least one entry is sent, so 0 means one at a time
	MaxInflightMsgs int    // unanswered MsgApp with entries for each follower
	// MaxInflightBytes limits the entries in those messages; 0: no limit. It must be at least
	// MaxSizePerMsg.
	MaxInflightBytes uint64
	// MaxUncommittedEntriesSize limits the bytes of proposals that a leader accepts and that are
	// not committed and applied; 0: no limit. A single proposal is always accepted.
	MaxUncommittedEntriesSize uint64
	// MaxCommittedSizePerReady limits the bytes of committed entries that are returned and not yet
	// reported as applied; at least one entry is returned. 0: MaxSizePerMsg.
	MaxCommittedSizePerReady uint64

	// PreVote makes a node ask whether it can win an election before it increments its term
	// (dissertation 9.6).
	PreVote bool
	// CheckQuorum makes a leader step down if it does not hear from a quorum for ElectionTick
	// ticks, and makes followers with a leader ignore candidates (dissertation 6.2, 4.2.3).
	CheckQuorum bool
	// DisableProposalForwarding makes a follower drop proposals instead of forwarding them to the
	// leader, so that the proposer knows that they had no effect.
	DisableProposalForwarding bool
	// DisableConfChangeValidation makes a leader append membership changes that are not possible at
	// the time. ApplyConfChange then returns an error. It must be the same on all nodes. With it,
	// the Entries and the HardState of a Ready must be written at once, because a log no longer
	// proves which of its changes are committed.
	DisableConfChangeValidation bool
	// StepDownOnRemoval makes a leader step down when it applies a change after which it is no
	// voter. Otherwise it leads until the others elect a new leader.
	StepDownOnRemoval bool

	// Seed, together with ID, determines the random election timeouts.
	Seed uint64
	// Trace, if not nil, is called with every protocol event, in order, by the call that causes it.
	// It must not call the node.
	Trace func(Event)
	// Logger, if not nil, receives messages that help an operator.
	Logger Logger
}

// Logger receives log messages. It must not call the node.
type Logger interface {
	Debugf(format string, args ...any)
	Infof(format string, args ...any)
	Warningf(format string, args ...any)
	Errorf(format string, args ...any)
}

// discardLogger ignores all messages.
type discardLogger struct{}

func (discardLogger) Debugf(string, ...any)   {}
func (discardLogger) Infof(string, ...any)    {}
func (discardLogger) Warningf(string, ...any) {}
func (discardLogger) Errorf(string, ...any)   {}

// Validate returns an error for the first invalid field, with its value and what is allowed.
func (c *Config) Validate() error {
	switch {
	case c.ID == None:
		return errors.New("raft: Config.ID is 0: want 1 or more")
	case c.ID == LocalAppendThread || c.ID == LocalApplyThread:
		return fmt.Errorf("raft: Config.ID is %d: that ID is reserved for a local thread", c.ID)
	case c.HeartbeatTick <= 0:
		return fmt.Errorf("raft: Config.HeartbeatTick is %d: want at least 1", c.HeartbeatTick)
	case c.ElectionTick <= c.HeartbeatTick:
		return fmt.Errorf("raft: Config.ElectionTick is %d: want more than HeartbeatTick, %d",
			c.ElectionTick, c.HeartbeatTick)
	case c.Storage == nil:
		return errors.New("raft: Config.Storage is nil")
	case c.MaxInflightMsgs <= 0:
		return fmt.Errorf("raft: Config.MaxInflightMsgs is %d: want at least 1", c.MaxInflightMsgs)
	case c.MaxInflightBytes != 0 && c.MaxInflightBytes < c.MaxSizePerMsg:
		return fmt.Errorf("raft: Config.MaxInflightBytes is %d: want at least MaxSizePerMsg, %d",
			c.MaxInflightBytes, c.MaxSizePerMsg)
	}
	return nil
}

// setDefaults replaces zeros by default values.
func (c *Config) setDefaults() {
	if c.MaxCommittedSizePerReady == 0 {
		c.MaxCommittedSizePerReady = c.MaxSizePerMsg
	}
	// With a limit of 0 bytes nothing would ever be returned; at least one entry always is.
	c.MaxCommittedSizePerReady = max(c.MaxCommittedSizePerReady, 1)
	if c.MaxUncommittedEntriesSize == 0 {
		c.MaxUncommittedEntriesSize = NoLimit
	}
	if c.MaxInflightBytes == 0 {
		c.MaxInflightBytes = NoLimit
	}
	if c.Logger == nil {
		c.Logger = discardLogger{}
	}
}
