package localrun

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
)

// maxLog is the size in bytes above which the log file is rotated. One old file is kept.
const maxLog = 16 << 20

// logFile appends to a file, and renames it to NAME.old whenever it has grown beyond a limit.
// lumberjack would leak a goroutine for each pass of --follow, which opens the log again.
type logFile struct {
	name  string
	limit int64 // in bytes

	mu     sync.Mutex
	file   *os.File // nil if opening failed; the next write tries again
	size   int64
	closed bool
}

// open opens the file, after rotating it if it is too large.
func (l *logFile) open() (err error) {
	l.file, l.size = nil, 0
	if info, err := os.Stat(l.name); err == nil {
		l.size = info.Size()
	}
	if l.size > l.limit {
		if err := os.Rename(l.name, l.name+".old"); err != nil {
			return fmt.Errorf("rotate log file: %w", err)
		}
		l.size = 0
	}
	l.file, err = os.OpenFile(l.name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("open log: %w", err)
	}
	return nil
}

func (l *logFile) Write(p []byte) (n int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.closed:
		err = fs.ErrClosed
	case l.file == nil:
		err = l.open()
	case l.size > l.limit:
		err = errors.Join(l.file.Close(), l.open())
	}
	if err != nil {
		return 0, err
	}
	n, err = l.file.Write(p)
	l.size += int64(n)
	return n, err
}

func (l *logFile) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	if l.file == nil {
		return nil
	}
	return l.file.Close()
}
