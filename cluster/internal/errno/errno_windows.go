package errno

import (
	"syscall"

	"golang.org/x/sys/windows"
)

func toUnix(number syscall.Errno) syscall.Errno {
	switch number {
	case windows.WSAEADDRINUSE:
		return syscall.EADDRINUSE
	case windows.WSAECONNREFUSED:
		return syscall.ECONNREFUSED
	case windows.WSAECONNRESET, windows.WSAECONNABORTED:
		return syscall.ECONNRESET
	case windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL:
		return syscall.ENOSPC
	case windows.ERROR_DISK_QUOTA_EXCEEDED:
		return syscall.EDQUOT
	case windows.ERROR_NOT_SAME_DEVICE:
		return syscall.EXDEV
	}
	return number
}
