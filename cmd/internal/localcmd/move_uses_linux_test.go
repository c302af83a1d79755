//go:build integration

package localcmd_test

import "syscall"

func setUserXattr(path string) error { return syscall.Setxattr(path, "user.k", []byte("v"), 0) }
