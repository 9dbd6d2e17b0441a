package site

import (
	"fmt"
	"math"
	"time"
)

// ratio returns the ratio of two values: "1.32×", or "–" where one is missing.
func ratio(of, to float64) string {
	if of <= 0 || to <= 0 {
		return "–"
	}
	r := of / to
	switch {
	case r >= 100:
		return fmt.Sprintf("%.0f×", r)
	case r < 0.1:
		return fmt.Sprintf("%.3f×", r)
	default:
		return fmt.Sprintf("%.2f×", r)
	}
}

// byteCount writes the size of a file.
func byteCount(n int64) string {
	units := []string{"bytes", "kB", "MB", "GB", "TB"}
	size, unit := float64(n), 0
	for size >= 999.5 && unit < len(units)-1 {
		size /= 1000
		unit++
	}
	if unit == 0 || size >= 99.5 {
		return fmt.Sprintf("%.0f %s", size, units[unit])
	}
	return fmt.Sprintf("%.1f %s", size, units[unit])
}

func percent(share float64) string { return fmt.Sprintf("%.0f %%", math.Round(100*share)) }

// ago rounds a duration to seconds.
func ago(d time.Duration) time.Duration { return max(d, 0).Round(time.Second) }
