package doubts

// UnrepeatedChange names the row in the table of excuses for an application's answer that has changed in only one round
// of failovers.
const UnrepeatedChange = "unrepeated-change"
