//go:build !windows

package paths

import "os"

// OpenShared opens a file for reading. Other programs may rename and delete it meanwhile.
func OpenShared(path string) (*os.File, error) { return os.Open(path) }
