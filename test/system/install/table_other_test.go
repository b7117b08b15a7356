//go:build servers && !linux

package install

func toTable(u *user) { u.t.Skip("package pgserver needs Linux") }
