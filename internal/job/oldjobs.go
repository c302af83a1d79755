package job

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/conf/ossimport"
	"github.com/bucketbrigade/brigade/conf/osstransfer"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ReadJobFile reads a job file in the format of Brigade, ossimport or osstransfer.
func ReadJobFile(name string) (*conf.Job, error) {
	if IsLocation(name) {
		return nil, fmt.Errorf("%s is a URL or directory, not a job file; to copy it, give both SRC and DST", name)
	}
	data, err := conf.Load(name)
	if err != nil {
		return nil, err
	}
	f, err := ReadLegacy(name, data)
	if err != nil {
		return nil, err
	}
	if f == nil {
		return conf.Parse(name, data)
	}
	return f.Job()
}

// ReadLegacy parses an ossimport or osstransfer job file. It returns nil if data is neither.
func ReadLegacy(name string, data []byte) (*conf.Foreign, error) {
	f, err := readLegacy(name, data)
	if f != nil {
		resolveLegacyLists(f, name)
	}
	return f, err
}

func readLegacy(name string, data []byte) (*conf.Foreign, error) {
	if osstransfer.IsApplication(name, data) {
		return osstransfer.ReadApplication(name, data, firstListedPath)
	}
	if n, key := conf.KnownOldKeys(name, data, osstransfer.UnreadKeys()); n > 0 {
		return nil, &conf.Error{Origin: name, Line: key.Line, Column: 1, Key: key.Key,
			Problem: "this key belongs to an unsupported version of osstransfer", Allowed: "a job.cfg, config-master or application.yml file"}
	}
	old, key := conf.KnownOldKeys(name, data, ossimport.Keys())
	later, other := conf.KnownOldKeys(name, data, osstransfer.Keys())
	switch {
	case old > 0 && later > 0:
		return nil, &conf.Error{Origin: name, Line: other.Line, Column: 1, Key: other.Key,
			Problem: fmt.Sprintf("this is an osstransfer key, but %s on line %d is an ossimport key", key.Key, key.Line), Allowed: "keys from only one of the tools"}
	case old > 0:
		beside := filepath.Join(filepath.Dir(name), "sys.properties")
		settings, err := conf.Load(beside)
		m, unread, err := readSysProperties(beside, settings, err)
		if err != nil {
			return nil, err
		}
		f, err := ossimport.Read(name, data, m)
		if err == nil {
			f.Notes = append(f.Notes, unread...)
		}
		return f, err
	case later > 0:
		return osstransfer.Read(name, data, time.Local)
	}
	return nil, nil
}

// firstListedPath returns the first path in a list of files.
func firstListedPath(list string) (string, error) {
	f, err := fsutil.OpenInput(list)
	if err != nil {
		return "", err
	}
	defer f.Close()
	for lines := keylist.NewLineReader(f, 0); ; {
		line, err := lines.Next()
		path, _, _ := strings.Cut(strings.TrimSpace(line), "\t")
		switch {
		case err != nil:
			return "", fmt.Errorf("read the first path in %s: %w", list, err)
		case strings.HasPrefix(path, "/"):
			return path, nil
		}
	}
}

// readSysProperties parses the optional sys.properties file next to an ossimport job file. data and
// err are the results of reading it. A permission error only produces a note, because the file may
// contain a password and is often not readable by all users.
func readSysProperties(name string, data []byte, err error) (m ossimport.Machine, unread []conf.Note, _ error) {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return m, nil, nil
	case errors.Is(err, fs.ErrPermission):
		return m, []conf.Note{{Text: name + " is not readable by this user, so its settings, such as workerMaxThroughput(KB/s), are ignored"}}, nil
	case err != nil:
		return m, nil, err
	}
	m, err = ossimport.ReadMachine(name, data)
	return m, nil, err
}

// resolveLegacyLists resolves relative list paths in an old tool's job file, and adds a note that
// names the chosen file. The old tools resolve such paths against their installation directory,
// which is the job file's directory for osstransfer and its parent for ossimport. The working
// directory is tried last.
func resolveLegacyLists(f *conf.Foreign, jobFile string) {
	beside := filepath.Dir(jobFile)
	for i := range f.Given {
		g := &f.Given[i]
		scheme := ""
		switch {
		case g.Path == "filter.keys_from":
		case g.Path == "source.url" && strings.HasPrefix(g.Text, store.ListScheme+":"):
			scheme = store.ListScheme + ":"
		default:
			continue
		}
		name, options := strings.TrimPrefix(g.Text, scheme), ""
		if at := strings.LastIndexByte(name, '?'); at >= 0 {
			name, options = name[:at], name[at:]
		}
		if filepath.IsAbs(name) || strings.Contains(name, "://") {
			continue
		}
		for _, folder := range []string{beside, filepath.Join(beside, ".."), "."} {
			found, err := store.AbsPath(filepath.Join(folder, name))
			if err != nil {
				continue
			}
			if info, err := os.Stat(found); err != nil || !info.Mode().IsRegular() {
				continue
			}
			key, _, _ := strings.Cut(g.From, ",")
			f.Notes = append(f.Notes, conf.Note{Line: g.Line, Key: key, Text: "reading the list from " + found})
			g.Text = scheme + filepath.ToSlash(found) + options
			break
		}
	}
}
