//go:build !unix && !windows

package meter

import "time"

// CPUTime returns 0, because the CPU time of the process is unknown on this system.
func CPUTime() time.Duration { return 0 }
