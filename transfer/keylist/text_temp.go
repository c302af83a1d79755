package keylist

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// TempFile is a file in the system's temporary directory that disappears when it is closed. Where
// open files can be removed, it also disappears if the process is killed.
type TempFile struct {
	*os.File
	removed bool
}

// NewTempFile creates an empty TempFile.
func NewTempFile() (*TempFile, error) {
	f, err := os.CreateTemp("", "brigade-list-")
	if err != nil {
		return nil, fmt.Errorf("create a temporary file for the list: %w", err)
	}
	return &TempFile{File: f, removed: os.Remove(f.Name()) == nil}, nil
}

// Close closes and removes the file.
func (f *TempFile) Close() error {
	err := f.File.Close()
	if !f.removed {
		err = errors.Join(err, os.Remove(f.Name()))
	}
	return err
}

// TempText returns the Text that the function write produces. It is kept, compressed, in a
// temporary file until it is closed. Its version is a hash of the text, so nodes that derive the
// same text independently can share a pass.
func TempText(ctx context.Context, write func(io.Writer) error) (Text, error) {
	file, err := NewTempFile()
	if err != nil {
		return nil, err
	}
	spool := &tempSpool{file: file, segments: map[[32]byte][2]int64{}}
	r, w := io.Pipe()
	var name [32]byte
	packed := make(chan error)
	go func() {
		var err error
		name, err = PackText(ctx, r, spool.Put)
		_ = r.CloseWithError(err) // Always returns nil.
		packed <- err
	}()
	hash := sha256.New()
	out := bufio.NewWriterSize(&limitedWriter{w: io.MultiWriter(w, hash)}, 64<<10)
	err = write(out)
	if err == nil {
		err = out.Flush()
	}
	_ = w.CloseWithError(err) // Always returns nil.
	if packErr := <-packed; err == nil {
		err = packErr
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &tempText{spoolText{spool, name}, file, hex.EncodeToString(hash.Sum(nil))}, nil
}

// limitedWriter fails once the text exceeds the maximum size of a list.
type limitedWriter struct {
	w    io.Writer
	size int64
}

// Write implements io.Writer.
func (l *limitedWriter) Write(p []byte) (int, error) {
	l.size += int64(len(p))
	if err := listformat.CheckSize(l.size); err != nil {
		return 0, formatError(err)
	}
	return l.w.Write(p)
}

type tempText struct {
	packed  spoolText
	file    *TempFile
	version string
}

func (t *tempText) Stat(ctx context.Context) (int64, string, error) {
	size, _, err := t.packed.Stat(ctx)
	return size, t.version, err
}

func (t *tempText) Open(ctx context.Context, version string, off int64) (io.ReadCloser, error) {
	if version != t.version {
		return nil, changedError()
	}
	return t.packed.Open(ctx, hex.EncodeToString(t.packed.name[:]), off)
}

// copySegments passes the segments that PackText has already made to put, with the index last.
func (t *tempText) copySegments(
	ctx context.Context, put func(context.Context, []byte) ([32]byte, error),
) (name [32]byte, err error) {
	segments, err := TextSegments(ctx, t.packed.spool, t.packed.name)
	if err != nil {
		return name, err
	}
	for _, segment := range append(segments, t.packed.name) {
		data, err := t.packed.spool.Get(ctx, segment)
		if err != nil {
			return name, err
		}
		name, err = put(ctx, data)
		if err != nil {
			return name, err
		}
	}
	return name, nil
}

func (t *tempText) Close() error { return t.file.Close() }

// tempSpool is a record.Spool in a single file. Get may be called concurrently, but only after the
// last Put.
type tempSpool struct {
	file     *TempFile
	size     int64
	segments map[[32]byte][2]int64 // offset and length
}

func (s *tempSpool) Put(_ context.Context, data []byte) ([32]byte, error) {
	name := sha256.Sum256(data)
	if _, err := s.file.Write(data); err != nil {
		return name, fmt.Errorf("write the list to a temporary file: %w", err)
	}
	s.segments[name] = [2]int64{s.size, int64(len(data))}
	s.size += int64(len(data))
	return name, nil
}

func (s *tempSpool) Get(_ context.Context, name [32]byte) ([]byte, error) {
	at := s.segments[name]
	data := make([]byte, at[1])
	if _, err := s.file.ReadAt(data, at[0]); err != nil {
		return nil, err
	}
	if sha256.Sum256(data) != name {
		return nil, errors.New("the temporary copy of the list is corrupt")
	}
	return data, nil
}
