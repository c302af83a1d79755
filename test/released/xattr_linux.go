package released

import (
	"strings"

	"golang.org/x/sys/unix"
)

// readXattrs returns the user attributes of a file, in which versitygw stores an object's metadata.
func readXattrs(path string) (map[string]string, error) {
	buffer := make([]byte, 64<<10) // the kernel's limit for a list and for a value
	n, err := unix.Listxattr(path, buffer)
	if err != nil {
		return nil, err
	}
	xattrs := map[string]string{}
	for name := range strings.SplitSeq(string(buffer[:n]), "\x00") {
		if !strings.HasPrefix(name, "user.") {
			continue
		}
		size, err := unix.Getxattr(path, name, buffer)
		if err != nil {
			return nil, err
		}
		xattrs[name] = string(buffer[:size])
	}
	return xattrs, nil
}

func writeXattr(path, name, value string) error { return unix.Setxattr(path, name, []byte(value), 0) }
