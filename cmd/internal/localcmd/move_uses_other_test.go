//go:build integration && !linux

package localcmd_test

import "errors"

func setUserXattr(string) error { return errors.ErrUnsupported }
