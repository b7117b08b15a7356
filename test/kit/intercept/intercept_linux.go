package intercept

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A Call is a system call that has not begun.
type Call struct {
	Name  string   // sync, msync, fallocate, flock, truncate, link, rename or remove
	Paths []string // absolute; none for msync and link, and two for rename
	proc  string   // directory of the thread in /proc
}

var names = map[int32]string{
	unix.SYS_FSYNC: "sync", unix.SYS_FDATASYNC: "sync", unix.SYS_MSYNC: "msync", unix.SYS_FALLOCATE: "fallocate",
	unix.SYS_FLOCK: "flock", unix.SYS_FTRUNCATE: "truncate", unix.SYS_TRUNCATE: "truncate", unix.SYS_LINKAT: "link",
	unix.SYS_SYMLINKAT: "link", unix.SYS_RENAMEAT: "rename", unix.SYS_UNLINKAT: "remove",
}

// OpenFiles returns the paths of the files that the calling process has open.
func (c Call) OpenFiles() (paths []string) {
	links, _ := filepath.Glob(c.proc + "/fd/*") // the pattern is valid
	for _, link := range links {
		if path, err := os.Readlink(link); err == nil {
			paths = append(paths, path)
		}
	}
	return paths
}

// IsMapped reports whether the calling process has mapped a file.
func (c Call) IsMapped(path string) bool {
	maps, _ := os.ReadFile(c.proc + "/maps") // it may have been killed
	return strings.Contains(string(maps), " "+path+"\n")
}

// A request is a seccomp_notif, and a response a seccomp_notif_resp; see seccomp_unotify(2).
type (
	request struct {
		id        uint64
		thread, _ uint32
		number, _ int32
		_         uint64
		args      [6]uint64
	}
	response struct {
		id, _ uint64
		errno int32
		flags uint32
	}
)

// Children passes the calls of all processes that the calling goroutine starts from now on to decide, one at a time. A
// call fails with the result unless that is 0. A test may call Children once.
func Children(t testing.TB, decide func(Call) syscall.Errno) {
	t.Helper()
	runtime.LockOSThread() // for good: the filter belongs to the thread, which ends with the test
	listener, err := installFilter()
	if err != nil {
		t.Fatalf("intercept system calls, which needs Linux 5.8: %v", err)
	}
	go serve(listener, unix.Gettid(), decide)
}

func installFilter() (listener uintptr, err error) {
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // loads the number of the call
	for number := range names {
		filter = append(filter,
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: uint32(number), Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF})
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, err
	}
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER,
		unix.SECCOMP_FILTER_FLAG_NEW_LISTENER,
		uintptr(unsafe.Pointer(&unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})))
	if errno != 0 {
		return 0, errno
	}
	return listener, nil
}

// serve answers until no thread has the filter. It lets the calls of the test's own thread pass.
func serve(listener uintptr, own int, decide func(Call) syscall.Errno) {
	defer unix.Close(int(listener))
	ioctl := func(op uintptr, arg unsafe.Pointer) bool { // it fails if a signal has interrupted the call
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, op, uintptr(arg))
		for errno == unix.EINTR {
			_, _, errno = unix.Syscall(unix.SYS_IOCTL, listener, op, uintptr(arg))
		}
		return errno == 0
	}
	for {
		poll := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		if _, err := unix.Poll(poll, -1); err != nil {
			continue
		}
		if poll[0].Revents&unix.POLLHUP != 0 {
			return
		}
		var q request
		if !ioctl(unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&q)) {
			continue
		}
		r := response{id: q.id}
		if int(q.thread) != own {
			r.errno = -int32(decide(q.call()))
		}
		if r.errno == 0 {
			r.flags = unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE
		}
		ioctl(unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&r))
	}
}

func (q *request) call() Call {
	c, a := Call{Name: names[q.number], proc: fmt.Sprint("/proc/", q.thread)}, q.args
	switch q.number {
	case unix.SYS_MSYNC, unix.SYS_LINKAT, unix.SYS_SYMLINKAT:
	case unix.SYS_TRUNCATE:
		c.Paths = []string{c.pathAt(unix.AT_FDCWD, a[0])}
	case unix.SYS_UNLINKAT:
		c.Paths = []string{c.pathAt(int32(a[0]), a[1])}
	case unix.SYS_RENAMEAT:
		c.Paths = []string{c.pathAt(int32(a[0]), a[1]), c.pathAt(int32(a[2]), a[3])}
	default:
		c.Paths = []string{c.pathOf(int32(a[0]))}
	}
	return c
}

// pathOf returns the path of a descriptor, or "" if the process has ended.
func (c Call) pathOf(fd int32) string {
	link := fmt.Sprint(c.proc, "/fd/", fd)
	if fd == unix.AT_FDCWD {
		link = c.proc + "/cwd"
	}
	path, _ := os.Readlink(link)
	return path
}

// pathAt returns the path at an address of the process, which is relative to a directory.
func (c Call) pathAt(dir int32, address uint64) string {
	memory, err := os.Open(c.proc + "/mem")
	if err != nil {
		return ""
	}
	defer memory.Close()
	b := make([]byte, unix.PathMax)
	_, _ = memory.ReadAt(b, int64(address)) // the mapping may end after the path
	path := unix.ByteSliceToString(b)
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(c.pathOf(dir), path)
}
