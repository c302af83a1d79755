package cluster

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

const (
	raftName      = "raft"         // subdirectory that holds the Raft log
	membersName   = "members.json" // file that lists the last known members
	logProbeBytes = 1 << 20        // number of bytes read to recognize a log
)

// StateFiles returns a list of entry names, at least one of which exists in every data directory
// and in every copy of a data directory or its log.
func StateFiles() []string { return []string{StateFile, raftName, logName} }

// IsState reports whether dir is the data directory of a node or an import, a possibly incomplete
// copy of one, or its Raft subdirectory.
func IsState(dir string) bool {
	there := func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	}
	if hasNodeID(filepath.Join(dir, StateFile)) {
		return slices.ContainsFunc([]string{"version", raftName, "spool"}, there)
	}
	return there("snapshots") && isLogFile(filepath.Join(dir, logName)) ||
		slices.ContainsFunc([]string{"version", "spool", "keys.json", membersName}, there) && isLogFile(filepath.Join(dir, raftName, logName))
}

func hasNodeID(file string) bool {
	if !isRegular(file) {
		return false
	}
	text, err := fsutil.ReadSmall(file)
	if err != nil {
		return false
	}
	_, err = parseNodeID(text)
	return err == nil
}

// isRegular reports whether file is a regular file. Reading a pipe could block forever.
func isRegular(file string) bool {
	info, err := os.Lstat(file)
	return err == nil && info.Mode().IsRegular()
}

func isLogFile(file string) bool {
	if !isRegular(file) {
		return false
	}
	f, err := os.Open(file)
	if err != nil {
		return false
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, logProbeBytes))
	return err == nil && IsLog(head)
}

// FileMarks maps the names of files that reveal cluster information to functions that recognize
// such a file from its first bytes. The name is not enough, because other programs use the same
// names.
func FileMarks() map[string]func(head []byte) bool {
	return map[string]func([]byte) bool{logName: IsLog, membersName: memberList.Match}
}

var memberList = lazyre.New(`^\[{"id":"[0-9a-f]{32}","peer":"`)

// entryData is the msgpack field name that precedes the data of each entry written by raft-boltdb.
var entryData = []byte("\xa4Data")

// maxCommandPrefix is the maximum number of bytes before a command's JSON. They hold the msgpack
// length, the format and the type, which are repeated for the first command of a batch.
const maxCommandPrefix = 16

// IsLog reports whether head is the beginning of a Brigade Raft log. Other programs that use Raft
// have the same file format, so IsLog also examines the entries.
func IsLog(head []byte) bool {
	if len(head) < boltMinPage || binary.NativeEndian.Uint32(head[boltHeader:]) != boltMagic {
		return false
	}
	for {
		at := bytes.Index(head, entryData)
		if at < 0 {
			return false
		}
		head = head[at+len(entryData):]
		lead, _, isJSON := bytes.Cut(head[:min(len(head), maxCommandPrefix)], []byte(`{"`))
		if isJSON && bytes.IndexByte(lead, 1) > 0 { // 1 is the format byte of a command.
			return true
		}
	}
}
