package cli

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// maxNamesFile is the maximum size in bytes of a file for --files-from, which is held in memory.
const maxNamesFile = 64 << 20

// inputFiles reads the files that flags name. Flags are applied once for each job and pass. A
// regular file is read again each time, but standard input and pipes can be read only once, so
// their contents are kept.
type inputFiles struct {
	stdin     func() io.Reader
	streams   map[string][]byte // the contents of standard input and pipes, by path
	usedStdin bool              // whether a flag has used standard input since the last begin
}

// begin must be called each time that the flags are applied.
func (in *inputFiles) begin() { in.usedStdin = false }

// read returns the name to display for path, and the file's contents. The path "-" stands for
// standard input.
func (in *inputFiles) read(flag, path string, limit int64) (name string, data []byte, err error) {
	name = path
	switch {
	case path == "":
		return "", nil, fmt.Errorf("flag --%s: the value is empty (is a shell variable unset?)", flag)
	case path == "-" && in.usedStdin:
		return "", nil, fmt.Errorf("flag --%s: another flag already reads standard input; give a file instead", flag)
	case path == "-":
		name, in.usedStdin = "standard input", true
	}
	data, err = in.contents(path, limit+1)
	if failed, ok := errors.AsType[*os.PathError](err); ok {
		err = failed.Err
	}
	switch {
	case err != nil:
		return "", nil, fmt.Errorf("flag --%s: read %s: %w", flag, name, err)
	case int64(len(data)) > limit:
		return "", nil, fmt.Errorf("flag --%s: %s is larger than %s; give a longer list of keys with --set filter.keys_from=FILE",
			flag, name, humanize.IBytes(uint64(limit)))
	}
	return name, data, nil
}

// contents returns the first limit bytes of a file.
func (in *inputFiles) contents(path string, limit int64) ([]byte, error) {
	if data, ok := in.streams[path]; ok {
		return data, nil
	}
	r := fsutil.Interruptible(in.stdin())
	if path != "-" {
		f, err := fsutil.OpenInput(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			return io.ReadAll(io.LimitReader(f, limit))
		}
		r = f
	}
	data, err := io.ReadAll(io.LimitReader(r, limit))
	if err != nil {
		return nil, err
	}
	if in.streams == nil {
		in.streams = map[string][]byte{}
	}
	in.streams[path] = data
	return data, nil
}
