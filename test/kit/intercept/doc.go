// Package intercept lets a test on Linux see and refuse the calls with which its child processes sync, link, rename and
// remove files. So it can play a file system that lacks some of them. Unlike strace, it decides by the kind of a file,
// and can look at the process while the call waits.
package intercept
