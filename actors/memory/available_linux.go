package memory

import "github.com/prometheus/procfs"

// availableMemory returns the memory in bytes that programs can still get without swapping, or 0 if it is unknown.
func availableMemory() int64 {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return 0
	}
	m, err := fs.Meminfo()
	if err != nil || m.MemAvailableBytes == nil {
		return 0
	}
	return int64(*m.MemAvailableBytes)
}
