//go:build race

package disk

// HasRaceDetector is true if the race detector is enabled. Long tests then do less, and CI runs them without it too.
const HasRaceDetector = true
