package meter

import (
	"time"

	"golang.org/x/sys/windows"
)

// CPUTime returns the CPU time of the process.
func CPUTime() (sum time.Duration) {
	var created, exited, kernel, user windows.Filetime
	if windows.GetProcessTimes(windows.CurrentProcess(), &created, &exited, &kernel, &user) != nil {
		return 0
	}
	for _, t := range []windows.Filetime{kernel, user} {
		sum += (time.Duration(t.HighDateTime)<<32 | time.Duration(t.LowDateTime)) * 100 * time.Nanosecond
	}
	return sum
}
