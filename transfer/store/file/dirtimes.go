package file

import (
	"context"
	"io/fs"
	"os"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

var _ store.DirDescriber = (*disk)(nil)

// DescribeDir implements store.DirDescriber. It does not open the directory, which would take another round
// trip on a network file system.
func (d *disk) DescribeDir(ctx context.Context, path string) (store.DirTimes, error) {
	const op = "stat"
	if err := contextError(ctx, op, path); err != nil {
		return store.DirTimes{}, err
	}
	if _, err := d.handle(); err != nil {
		return store.DirTimes{}, d.rootError(op, err)
	}
	if path != "" && !isPlainPath(strings.TrimSuffix(path, "/")) {
		return store.DirTimes{}, nil
	}
	info, err := os.Stat(d.native(path))
	switch {
	case isAbsent(err):
		return store.DirTimes{}, nil
	case err != nil:
		return store.DirTimes{}, classify(op, path, err)
	case !info.IsDir():
		return store.DirTimes{}, nil
	}
	return dirTimesOf(info), nil
}

func dirTimesOf(info fs.FileInfo) store.DirTimes {
	return store.DirTimes{Modified: info.ModTime(), Changed: changeTime(info)}
}
