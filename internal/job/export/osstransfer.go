package export

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// osstransfer writes osstransfer's jobs/ID directory, which contains a status file, two failure
// lists and a checksum list.
type osstransfer struct {
	names                   *names
	dir                     string
	transfer, check, sums   *list
	copied, summed, foreign int64
}

// list is a text file that is open for buffered writing.
type list struct {
	file *os.File
	*bufio.Writer
}

// open opens a file for appending, and creates it if necessary.
func open(name string) (*list, error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open list: %w", err)
	}
	return &list{f, bufio.NewWriterSize(f, 32<<10)}, nil
}

func (l *list) close() error { return errors.Join(l.Flush(), l.file.Close()) }

func newOsstransfer(dir string, n *names) (*osstransfer, error) {
	w := &osstransfer{names: n, dir: dir}
	for _, one := range []struct {
		to         **list
		name, what string
	}{{&w.transfer, "transfer-error", "failed"}, {&w.check, "check-error", "failed"}, {&w.sums, "check-md5", "md5"}} {
		if one.to == &w.sums && n.job.partial {
			continue
		}
		l, err := open(filepath.Join(dir, n.job.ID+"-"+one.name+"-list.txt"))
		if err != nil {
			return nil, errors.Join(err, w.close())
		}
		*one.to = l
		if _, err := fmt.Fprintf(l, "#################### %s/synctask%d %s list ####################\n", n.job.ID, max(n.job.Pass, 1)-1, one.what); err != nil {
			return nil, errors.Join(err, w.close())
		}
	}
	return w, nil
}

func (w *osstransfer) close() (err error) {
	for _, l := range []*list{w.transfer, w.check, w.sums} {
		if l != nil {
			err = errors.Join(err, l.close())
		}
	}
	return err
}

func (w *osstransfer) add(r *record.Record) (err error) {
	switch r.Outcome {
	case record.Failed, record.Vanished:
		line := fmt.Sprintf("%s\t%d\t%s\n", w.names.whole(r), r.Size, reasonOf(r))
		if r.Class == record.ClassInvalidLine {
			line = audit.InvalidLineComment(r.Reason) + "\n"
		}
		verify := w.names.job.Type == fsm.TypeVerify
		// Checksum mismatches go in this list too, because scripts use it to copy objects again.
		if !verify {
			_, err = w.transfer.WriteString(line)
		}
		if verify || r.Class == string(store.Mismatch) {
			_, checked := w.check.WriteString(line)
			err = errors.Join(err, checked)
		}
	case extra:
		w.foreign++
	case record.Copied, record.Skipped:
		if r.Size == 0 && (r.Key == "" || strings.HasSuffix(r.Key, "/")) {
			break // a directory
		}
		w.copied++
		if sum := md5Of(r); sum != "" {
			w.summed++
			_, err = fmt.Fprintf(w.sums, "%s\t%s\n", w.names.whole(r), sum)
		}
	}
	return err
}

// end appends notes about omissions to the lists as comment lines, which both osstransfer and
// Brigade skip. It then writes the status file.
func (w *osstransfer) end(notes []string) ([]string, error) {
	err := remark(w.transfer, notes)
	checked := notes
	if w.foreign > 0 {
		checked = append(checked[:len(checked):len(checked)],
			display.Plural(w.foreign, "object that exists only at the destination is", "objects that exist only at the destination are")+" not listed")
	}
	err = errors.Join(err, remark(w.check, checked))
	if lack := w.copied - w.summed; lack > 0 {
		notes = append(notes, display.Plural(lack, "object", "objects")+" without a recorded MD5")
	}
	if w.sums != nil {
		err = errors.Join(err, remark(w.sums, notes))
	}
	err = errors.Join(err, w.close())
	return notes, errors.Join(err, os.WriteFile(filepath.Join(w.dir, stateFile), []byte(Status(&w.names.job.Job)), 0o600))
}

var hexMD5 = lazyre.New(`^[0-9a-f]{32}$`)

// md5Of returns an object's MD5, or "" if it is unknown. It uses the checksum that this pass or
// an earlier one recorded or, failing that, the destination's ETag if the content was verified
// against it.
func md5Of(r *record.Record) string {
	if sum := r.Sums["md5"]; sum != "" {
		return sum
	}
	if e := r.Evidence; e != nil && e.Sums["md5"] != "" {
		return e.Sums["md5"]
	}
	if etag := strings.ToLower(strings.Trim(r.ETag, `"`)); r.Sent == "md5" && hexMD5.MatchString(etag) {
		return etag
	}
	return ""
}

// reasonOf returns the third column of a failure list.
func reasonOf(r *record.Record) string {
	if r.Outcome == record.Vanished && r.Reason == "" {
		return "gone from the source"
	}
	return clip.OneLine(r.Reason)
}

func remark(l *list, notes []string) error {
	for _, note := range notes {
		if _, err := fmt.Fprintf(l, "# %s\n", note); err != nil {
			return err
		}
	}
	return nil
}

// Status returns osstransfer's name for the state of a job.
func Status(j *client.Job) string {
	switch {
	case j.State == fsm.Pending, j.State == fsm.Waiting && j.Pass == 0, j.State == fsm.Failed && j.NextRetryAt != nil:
		return "ready"
	case j.State == fsm.Succeeded, j.State == fsm.Waiting:
		return "done"
	case j.State == fsm.Running:
		return "running"
	case j.State == fsm.Paused:
		return "paused"
	}
	return "failed"
}
