# The bugs of released systems, which must be detected, and the fixed releases, which must pass. docs/real-bugs.md
# describes them.
known-bugs: regress
repeat: 0
