//go:build integration && !linux

package importjob_test

import "errors"

func setUserXattr(string) error { return errors.ErrUnsupported }
