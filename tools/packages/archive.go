package main

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
)

// entry is a file or directory in an archive.
type entry struct {
	name    string
	mode    int64
	owner   int
	folder  bool
	content []byte
}

// archive packs the program and its documentation, as a zip file for Windows and as a tar.gz file
// otherwise.
func (m *maker) archive(p platform, program string) (name string, err error) {
	top := fmt.Sprintf("brigade-%s-%s-%s", m.version, p.system, p.arch)
	entries, err := m.entries(top, program)
	if err != nil {
		return "", err
	}
	if p.system == "windows" {
		name = top + ".zip"
		return name, m.write(name, func(w io.Writer) error { return m.zip(w, entries) })
	}
	name = top + ".tar.gz"
	return name, m.write(name, func(w io.Writer) error {
		z := gzip.NewWriter(w)
		return errors.Join(m.tar(z, entries), z.Close())
	})
}

// entries reads the files that belong in an archive.
func (m *maker) entries(top, program string) (all []entry, err error) {
	files := []string{program}
	for _, pattern := range []string{"man/*", "completion/*"} {
		found, err := filepath.Glob(filepath.Join(m.work, pattern))
		if err != nil {
			return nil, err
		}
		files = append(files, found...)
	}
	old, err := filepath.Glob("deploy/oldtools/*")
	if err != nil {
		return nil, err
	}
	gate, err := filepath.Glob("deploy/haproxy/*")
	if err != nil {
		return nil, err
	}
	files = slices.Concat(files, old, gate)
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		e := entry{name: top + "/" + filepath.Base(file), mode: 0o644, content: content}
		if folder := filepath.Base(filepath.Dir(file)); folder == "man" || folder == "completion" {
			e.name = top + "/" + folder + "/" + filepath.Base(file)
		}
		if slices.Contains(old, file) {
			e.name = top + "/oldtools/" + filepath.Base(file)
		}
		if slices.Contains(gate, file) {
			e.name = top + "/haproxy/" + filepath.Base(file)
			if filepath.Ext(file) == "" {
				e.mode = 0o755
			}
		}
		if file == program || slices.Contains(old, file) {
			e.mode = 0o755
		}
		all = append(all, e)
	}
	pages, err := manual()
	for _, e := range pages {
		e.name = top + "/" + e.name
		all = append(all, e)
	}
	return all, err
}

// write creates a file in the output directory and calls content to fill it.
func (m *maker) write(name string, content func(io.Writer) error) error {
	f, err := os.Create(filepath.Join(m.out, name))
	if err != nil {
		return err
	}
	return errors.Join(content(f), f.Close())
}

func (m *maker) tar(w io.Writer, entries []entry) error {
	t := tar.NewWriter(w)
	for _, e := range entries {
		h := &tar.Header{Name: e.name, Mode: e.mode, Uid: e.owner, Gid: e.owner, Size: int64(len(e.content)), ModTime: m.stamp, Typeflag: tar.TypeReg}
		if e.folder {
			h.Typeflag, h.Name = tar.TypeDir, e.name+"/"
		}
		if err := t.WriteHeader(h); err != nil {
			return err
		}
		if _, err := t.Write(e.content); err != nil {
			return err
		}
	}
	return t.Close()
}

func (m *maker) zip(w io.Writer, entries []entry) error {
	z := zip.NewWriter(w)
	for _, e := range entries {
		h := &zip.FileHeader{Name: e.name, Method: zip.Deflate, Modified: m.stamp}
		h.SetMode(os.FileMode(e.mode))
		f, err := z.CreateHeader(h)
		if err != nil {
			return err
		}
		if _, err := f.Write(e.content); err != nil {
			return err
		}
	}
	return z.Close()
}
