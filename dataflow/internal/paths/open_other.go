//go:build !windows

package paths

import "os"

// OpenShared opens a file for reading. Other programs may rename and delete it meanwhile.
func OpenShared(path string) (*os.File, error) { return os.Open(path) }

// OpenOwn is [os.OpenFile] for a file of a sink. It can be renamed and deleted while it is open.
func OpenOwn(path string, flags int) (*os.File, error) { return os.OpenFile(path, flags, 0o666) }
