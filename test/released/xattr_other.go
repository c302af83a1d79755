//go:build !linux

package released

import "errors"

func readXattrs(string) (map[string]string, error) { return nil, errors.ErrUnsupported }

func writeXattr(_, _, _ string) error { return errors.ErrUnsupported }
