// Package journal remembers the writes of a node's tasks until their records are available.
//
// A task notes each write before it sends the request. The note goes to memory, where the node's other
// tasks see it at once, and to a file, which is removed when the task has committed all of its records.
// Files are not synced, so they survive a killed process but not always a power loss. Callers must
// therefore be safe without a note, and errors are ignored.
package journal

import (
	"crypto/sha256"
	"encoding/binary"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

const (
	idSize   = 16
	noteSize = idSize + 8
	// maxNotes is the size of a generation in memory, and the number of notes that are read from the end
	// of a file. A task has far fewer uncommitted keys.
	maxNotes = 1 << 16

	// The oldest files are removed when one of these limits is exceeded.
	maxFiles     = 1024
	maxFileNotes = 16 * maxNotes
	maxAge       = 30 * 24 * time.Hour
)

// ID identifies a write.
type ID [idSize]byte

// NewID returns the ID for a list of values.
func NewID(values ...string) ID {
	text := make([]byte, 0, 256)
	for _, v := range values {
		text = append(binary.AppendUvarint(text, uint64(len(v))), v...)
	}
	sum := sha256.Sum256(text)
	return ID(sum[:idSize])
}

// Journal holds the notes of one node. It is safe for concurrent use. The zero value keeps no files.
type Journal struct {
	Dir string // the directory for the files, which is created on demand

	mu         sync.Mutex
	young, old map[ID]int64 // the deadlines of the latest notes, in Unix seconds
	stored     map[ID]int64 // the deadlines in the files; nil if the files have to be read
}

// Deadline returns the latest time at which a write can have taken effect, or false if it has no note.
func (j *Journal) Deadline(id ID) (time.Time, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.stored == nil {
		j.stored = map[ID]int64{}
		for _, file := range slices.Backward(j.prune()) {
			j.read(file)
		}
	}
	for _, notes := range []map[ID]int64{j.young, j.old, j.stored} {
		if seconds, found := notes[id]; found {
			return time.Unix(seconds, 0), true
		}
	}
	return time.Time{}, false
}

// prune removes the files that exceed the limits, and returns the others, newest first.
func (j *Journal) prune() (kept []fs.FileInfo) {
	entries, _ := os.ReadDir(j.Dir)
	var files []fs.FileInfo
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			files = append(files, info)
		}
	}
	slices.SortFunc(files, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	var notes int64
	for i, file := range files {
		notes += min(file.Size()/noteSize, maxNotes)
		if i >= maxFiles || notes > maxFileNotes || time.Since(file.ModTime()) > maxAge {
			_ = os.Remove(filepath.Join(j.Dir, file.Name()))
		} else {
			kept = append(kept, file)
		}
	}
	return kept
}

// read adds the last complete notes of a file to j.stored.
func (j *Journal) read(file fs.FileInfo) {
	f, err := os.Open(filepath.Join(j.Dir, file.Name()))
	if err != nil {
		return
	}
	defer f.Close()
	notes := file.Size() / noteSize
	data := make([]byte, min(notes, maxNotes)*noteSize)
	if _, err := f.ReadAt(data, notes*noteSize-int64(len(data))); err != nil {
		return
	}
	for note := range slices.Chunk(data, noteSize) {
		j.stored[ID(note[:idSize])] = int64(binary.BigEndian.Uint64(note[idSize:])) //nolint:gosec // restores the signed number
	}
}

func (j *Journal) remember(id ID, deadline int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.young == nil || len(j.young) >= maxNotes {
		j.young, j.old = map[ID]int64{}, j.young
	}
	j.young[id] = deadline
}

// Writer adds the notes of one task. It is safe for concurrent use.
type Writer struct {
	journal *Journal

	mu   sync.Mutex
	file *os.File // nil until the first note
	keep bool
}

// NewWriter returns a writer, which the caller must close.
func (j *Journal) NewWriter() *Writer { return &Writer{journal: j} }

// Note records that a write takes effect by the deadline or never. It replaces any earlier note.
func (w *Writer) Note(id ID, deadline time.Time) {
	seconds := deadline.Unix() + 1 // rounded up
	w.journal.remember(id, seconds)

	w.mu.Lock()
	defer w.mu.Unlock()
	if dir := w.journal.Dir; w.file == nil && dir != "" {
		_ = os.Mkdir(dir, 0o700)
		w.file, _ = os.CreateTemp(dir, "task-")
	}
	if w.file != nil {
		_, _ = w.file.Write(binary.BigEndian.AppendUint64(id[:], uint64(seconds))) //nolint:gosec // read restores the sign
	}
}

// Keep makes Close leave the file in place, because a write may remain without a record.
func (w *Writer) Keep() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.keep = true
}

// Close removes the writer's file, unless Keep has been called.
func (w *Writer) Close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.file == nil {
		return
	}
	_ = w.file.Close()
	if !w.keep {
		_ = os.Remove(w.file.Name())
		return
	}
	j := w.journal
	j.mu.Lock()
	defer j.mu.Unlock()
	j.stored = nil
	j.prune()
}
