package doubts

// UnrepeatedChange is the rule for an answer of an application that has changed in only one round of failovers.
const UnrepeatedChange = "unrepeated-change"
