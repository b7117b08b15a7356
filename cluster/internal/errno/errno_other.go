//go:build !windows

package errno

import "syscall"

func toUnix(number syscall.Errno) syscall.Errno { return number }
