// Package inventory converts the lists that vendors write into key lists: the inventories of S3,
// OSS and COS, the manifests and completion reports of S3 Batch Operations, and the output of Qiniu's
// qshell.
//
// Unlike a key list, they name each object by its bucket and whole key, and may have rows for old
// versions. The conversion keeps the current objects within the job's source. It drops their sizes,
// because an inventory is days old, and an object that has changed since should still be copied.
package inventory

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// Files gives access to a list and to the files that it names.
type Files struct {
	Path     string // the list's path or key, separated by slashes
	InBucket bool   // Path is a key in a bucket
	// Open opens a file by its path or key. The error matches fs.ErrNotExist if it is missing.
	Open func(ctx context.Context, path string) (io.ReadCloser, error)
	// Retry repeats a download after temporary errors. It may be nil.
	Retry func(ctx context.Context, download func() error) error
}

// Scope describes the job's source.
type Scope struct {
	Bucket string // "" if the source is a directory
	Prefix string // "" or a prefix that ends in a slash
	// Has reports whether the source contains a key, which is relative to Prefix. It is called only
	// for a few rows of a list whose format is ambiguous.
	Has func(ctx context.Context, key string) (bool, error)
	// Cut is the list's cut option. For a manifest or a Parquet file it replaces Prefix.
	Cut string
	// InPlace is true if the list would otherwise be read literally. It is then converted only if
	// there is evidence that its first column is a bucket.
	InPlace bool
}

// headSize is the number of bytes that identify a manifest or a Parquet file.
const headSize = 4 << 10

// parquetStart is the magic number of a Parquet file, followed by the start of a page header.
const parquetStart = "PAR1\x15"

// Read converts a list to a temporary key list, which the caller must close. It returns nil if the
// list has none of this package's formats, possibly with warnings. The error is a
// *listformat.Error if the content is invalid.
func Read(ctx context.Context, files Files, scope Scope) (keys keylist.Text, warnings []string, err error) {
	s := &selection{scope: scope}
	write, err := recognize(ctx, files, s)
	if write == nil || err != nil {
		return nil, s.warnings, err
	}
	keys, err = keylist.TempText(ctx, func(w io.Writer) error {
		s.out = w
		if err := write(s); err != nil {
			return err
		}
		return s.finish()
	})
	return keys, s.warnings, err
}

// recognize returns the function that passes a list's rows to a selection, or nil.
func recognize(ctx context.Context, files Files, s *selection) (func(*selection) error, error) {
	file, err := files.Open(ctx, files.Path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	in := bufio.NewReaderSize(file, headSize)
	head, err := in.Peek(headSize)
	if err != nil && err != io.EOF {
		return nil, fmt.Errorf("read the list: %w", err)
	}
	switch {
	case isManifest(head):
		m, err := parseManifest(in)
		return func(s *selection) error { return m.read(ctx, files, s) }, err
	case bytes.HasPrefix(head, []byte(parquetStart)):
		return func(s *selection) error {
			data, err := download(ctx, files, files.Path)
			if err != nil {
				return err
			}
			defer func() { _ = data.Close() }() // only read
			s.useCut()
			return readParquet(ctx, data, data.size, s.add)
		}, nil
	case s.scope.Cut != "":
		return nil, nil
	}
	t, err := surveyTable(ctx, in, s)
	if errors.Is(err, errQshell) {
		isTable, err := isQshellTable(ctx, files, s.scope)
		if isTable || err != nil {
			return nil, err
		}
		return func(s *selection) error { return readQshell(ctx, files, s) }, nil
	}
	if t == nil || err != nil {
		return nil, err
	}
	return func(s *selection) error { return t.read(ctx, files, s) }, nil
}

// invalid returns an error about the list's content.
func invalid(format string, args ...any) error {
	return &listformat.Error{Text: fmt.Sprintf(format, args...)}
}

// isInvalid reports whether err is about the list's content, and not a failure to read it.
func isInvalid(err error) bool {
	_, ok := errors.AsType[*listformat.Error](err)
	return ok
}
