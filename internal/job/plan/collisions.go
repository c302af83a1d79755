package plan

import (
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/transfer"
)

// rejectCollisions wraps visit so that it rejects the keys below another key of the same pass, such
// as "a/b" after "a". A file system cannot hold both. A real pass may fail either of them.
func rejectCollisions(work *transfer.Job, visit func(transfer.Preview) error) func(transfer.Preview) error {
	if work.Type != transfer.TypeCopy || !work.Destination.Abilities().HasDirectories() {
		return visit
	}
	var files []string // the files to be copied whose keys are prefixes of the current key, shortest first
	return func(k transfer.Preview) error {
		if k.Action != "copy" || k.Refused {
			return visit(k)
		}
		for len(files) > 0 && !strings.HasPrefix(k.Key, files[len(files)-1]) {
			files = files[:len(files)-1]
		}
		for _, file := range files {
			if strings.HasPrefix(k.Key[len(file):], "/") {
				k.Refused, k.Reason = true, fmt.Sprintf("rejected: %q cannot be both a file and a directory", file)
				return visit(k)
			}
		}
		if k.Key != "" && !strings.HasSuffix(k.Key, "/") {
			files = append(files, k.Key)
		}
		return visit(k)
	}
}
