package released

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/zstd"
)

// xattrRecord is the prefix of the PAX records that hold extended attributes.
const xattrRecord = "SCHILY.xattr."

// Pack archives the directories and regular files below dir in FILE.tar.zst, with their times and
// extended attributes. It lists the names and sizes of the files in FILE.txt.
func Pack(dir, file string) (err error) {
	out, err := os.Create(file + ".tar.zst")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	packed, err := zstd.NewWriter(out, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err != nil {
		return err
	}
	files := tar.NewWriter(packed)
	var listing strings.Builder
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == dir || !d.IsDir() && !d.Type().IsRegular() {
			return err
		}
		header, err := headerOf(dir, path, d)
		if err != nil {
			return err
		}
		if err := files.WriteHeader(header); err != nil || d.IsDir() {
			return err
		}
		fmt.Fprintf(&listing, "%10d %s\n", header.Size, header.Name)
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		_, err = files.Write(content)
		return err
	})
	if err = errors.Join(err, files.Close(), packed.Close()); err != nil {
		return fmt.Errorf("pack %s: %w", dir, err)
	}
	return os.WriteFile(file+".txt", []byte(listing.String()), 0o644)
}

// headerOf returns the header for the entry at path. It omits the owner.
func headerOf(dir, path string, d fs.DirEntry) (*tar.Header, error) {
	name, relErr := filepath.Rel(dir, path)
	info, statErr := d.Info()
	xattrs, xattrErr := readXattrs(path)
	if err := errors.Join(relErr, statErr, xattrErr); err != nil {
		return nil, err
	}
	h := &tar.Header{
		Format: tar.FormatPAX, Typeflag: tar.TypeDir, Name: filepath.ToSlash(name), Mode: int64(info.Mode().Perm()),
		ModTime: info.ModTime(), PAXRecords: map[string]string{},
	}
	if !d.IsDir() {
		h.Typeflag, h.Size = tar.TypeReg, info.Size()
	}
	for name, value := range xattrs {
		h.PAXRecords[xattrRecord+name] = value
	}
	return h, nil
}

// Unpack extracts an archive created by Pack into dir.
func Unpack(archive, dir string) error {
	in, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer in.Close()
	unpacked, err := zstd.NewReader(in)
	if err != nil {
		return err
	}
	defer unpacked.Close()
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	var headers []*tar.Header
	for files := tar.NewReader(unpacked); ; {
		h, err := files.Next()
		switch {
		case errors.Is(err, io.EOF):
			return restoreAttributes(root, headers)
		case err != nil:
		case h.Typeflag == tar.TypeDir:
			err = root.MkdirAll(h.Name, fs.FileMode(h.Mode))
		default:
			err = unpackFile(root, h, files)
		}
		if err != nil {
			return fmt.Errorf("unpack %s: %w", archive, err)
		}
		headers = append(headers, h)
	}
}

// restoreAttributes sets times and extended attributes. It runs last, because a new entry changes
// the time of its directory.
func restoreAttributes(root *os.Root, headers []*tar.Header) (err error) {
	for _, h := range headers {
		for record, value := range h.PAXRecords {
			if name, ok := strings.CutPrefix(record, xattrRecord); ok {
				err = errors.Join(err, writeXattr(filepath.Join(root.Name(), h.Name), name, value))
			}
		}
		err = errors.Join(err, root.Chtimes(h.Name, h.ModTime, h.ModTime))
	}
	return err
}

func unpackFile(root *os.Root, h *tar.Header, content io.Reader) (err error) {
	if err := root.MkdirAll(filepath.Dir(h.Name), 0o700); err != nil {
		return err
	}
	f, err := root.OpenFile(h.Name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, fs.FileMode(h.Mode))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	// Raft logs are mostly zeros, so write sparse files.
	block := make([]byte, 64<<10)
	for at := int64(0); at < h.Size; {
		n, err := io.ReadFull(content, block[:min(int64(len(block)), h.Size-at)])
		if err != nil {
			return err
		}
		if len(bytes.Trim(block[:n], "\x00")) > 0 {
			if _, err := f.WriteAt(block[:n], at); err != nil {
				return err
			}
		}
		at += int64(n)
	}
	return f.Truncate(h.Size)
}
