package inventory

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// Limits in bytes. docs/reference/input-limits.md lists them.
const (
	maxManifest = 16 << 20 // enough for about 70,000 files
	maxDataFile = 16 << 30
)

// manifest is the manifest.json of an inventory. The vendors differ in the case of field names,
// which encoding/json ignores. Its destinationBucket is deliberately unused: data files are only
// looked for where the manifest itself is.
//
//   - https://docs.aws.amazon.com/AmazonS3/latest/userguide/storage-inventory-location.html
//   - https://help.aliyun.com/en/oss/user-guide/bucket-inventory
//   - https://www.tencentcloud.com/document/product/436/30622
type manifest struct {
	SourceBucket string      `json:"sourceBucket"`
	SourceAppID  json.Number `json:"sourceAppid"`
	FileFormat   string      `json:"fileFormat"`
	FileSchema   string      `json:"fileSchema"`
	Files        []dataFile  `json:"files"`

	// The completion report of a Batch job has these fields instead. We believe that its keys are
	// URL-encoded, like those in the job's manifest; the documentation does not say.
	// https://docs.aws.amazon.com/AmazonS3/latest/userguide/batch-ops-examples-reports.html
	ReportSchema string     `json:"ReportSchema"`
	Results      []dataFile `json:"Results"`
}

// dataFile is an entry in a manifest's list of files.
type dataFile struct {
	Key string `json:"key"`
	MD5 string `json:"md5Checksum"`
	// Status is the outcome of the tasks in a file of a completion report.
	Status string `json:"TaskExecutionStatus"`
}

// UnmarshalJSON rejects keys that could lead out of the bucket or directory.
func (f *dataFile) UnmarshalJSON(data []byte) error {
	type plain dataFile
	if err := json.Unmarshal(data, (*plain)(f)); err != nil {
		return err
	}
	if f.Key == "" || f.Key[0] == '/' || strings.ContainsAny(f.Key, "\\\x00") || slices.Contains(strings.Split(f.Key, "/"), "..") {
		return fmt.Errorf("%.200q is not the key of a data file", f.Key)
	}
	return nil
}

var manifestField = lazyre.New(`"(sourceBucket|fileFormat|fileSchema|MD5checksum|md5Checksum|ReportSchema|TaskExecutionStatus)"\s*:`)

func isManifest(head []byte) bool {
	head = bytes.TrimSpace(fsutil.Text(head))
	return bytes.HasPrefix(head, []byte("{")) && manifestField.Match(head)
}

func parseManifest(r io.Reader) (*manifest, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxManifest+1))
	if err != nil {
		return nil, fmt.Errorf("read the list: %w", err)
	}
	if len(data) > maxManifest {
		return nil, invalid("the manifest is larger than %d MiB; divide its files among several manifests", maxManifest>>20)
	}
	m := &manifest{}
	if err := json.Unmarshal(fsutil.Text(data), m); err != nil {
		return nil, invalid("invalid inventory manifest: %v", err)
	}
	if m.ReportSchema != "" {
		m.FileFormat, m.FileSchema, m.Files = "CSV", m.ReportSchema, m.Results
	}
	return m, nil
}

// reader returns the function that passes the rows of one data file to add.
func (m *manifest) reader(ctx context.Context, add func(row) error) (func(*localCopy) error, error) {
	switch format := strings.ToUpper(m.FileFormat); format {
	case "PARQUET":
		return func(f *localCopy) error { return readParquet(ctx, f, f.size, add) }, nil
	case "CSV":
		columns := layoutOf(strings.SplitN(m.FileSchema, ",", 256)...)
		if !columns.has(colKey) {
			return nil, invalid("the manifest's fileSchema has no Key column")
		}
		return func(f *localCopy) error { return readCSV(ctx, io.NewSectionReader(f, 0, f.size), &columns, add) }, nil
	case "ORC":
		return nil, invalid("the inventory is in ORC format, which is not supported; configure the inventory as CSV or Parquet")
	}
	return nil, invalid("the manifest's fileFormat is %.40q; expected CSV or Parquet", m.FileFormat)
}

// read passes the rows of all data files to s.
func (m *manifest) read(ctx context.Context, files Files, s *selection) error {
	read, err := m.reader(ctx, s.add)
	if err != nil {
		return err
	}
	if m.SourceBucket != "" && s.scope.knowsBucket() && !s.scope.names(m.SourceBucket, m.SourceAppID.String()) {
		return invalid("the inventory is of the bucket %.70q, but the source is in %q; use that bucket's inventory",
			m.SourceBucket, s.scope.Bucket)
	}
	switch {
	case len(m.Files) > 0:
	case m.ReportSchema != "":
		return invalid("the report has no result files, so it names no task; there is nothing to do")
	default:
		return invalid("the inventory has no data files, so it found no objects when it was taken; " +
			"use a newer inventory, or run the job without a list")
	}
	s.useCut()
	s.lenient = m.ReportSchema != ""
	if slices.ContainsFunc(m.Files, func(f dataFile) bool { return f.Status != m.Files[0].Status }) {
		s.warnf("the report has both succeeded and failed tasks, and all are used; to use only one kind, give its CSV file as the list")
	}
	unchecked := 0
	for _, f := range m.Files {
		data, err := f.fetch(ctx, files)
		if err == nil {
			err = errors.Join(read(data), data.Close())
		}
		switch bad, ok := errors.AsType[*listformat.Error](err); {
		case ok && bad.Line > 0:
			return invalid("data file %.200q, line %d: %s", f.Key, bad.Line, bad.Text)
		case ok:
			return invalid("data file %.200q: %s", f.Key, bad.Text)
		case err != nil:
			return fmt.Errorf("data file %.200q: %w", f.Key, err)
		}
		if f.MD5 == "" {
			unchecked++
		}
	}
	if unchecked > 0 {
		s.warnf("the manifest has no MD5 for %d of its data files, so they were not checked", unchecked)
	}
	return nil
}

// places returns the paths at which the file may be, in order of preference. An inventory that was
// downloaded or moved no longer has its original keys.
func (f *dataFile) places(files Files) []string {
	dir, name := path.Dir(files.Path), path.Base(f.Key)
	var places []string
	if files.InBucket {
		places = append(places, f.Key)
	}
	for _, place := range []string{
		path.Join(path.Dir(dir), "data", name), path.Join(dir, "data", name), path.Join(dir, name),
		path.Join(path.Dir(dir), name), path.Join(dir, f.Key), path.Join(dir, "results", name),
	} {
		if !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	return places
}

// fetch finds and downloads the file, and verifies its MD5.
func (f *dataFile) fetch(ctx context.Context, files Files) (*localCopy, error) {
	for _, place := range f.places(files) {
		data, err := download(ctx, files, place)
		switch {
		case errors.Is(err, errMissing):
			continue
		case err != nil:
			return nil, err
		case f.MD5 != "" && !strings.EqualFold(f.MD5, data.md5):
			return nil, errors.Join(invalid("its MD5 is %s, but the manifest gives %.32q; "+
				"the file is incomplete or was modified", data.md5, f.MD5), data.Close())
		}
		return data, nil
	}
	if files.InBucket {
		return nil, invalid("it is not in the manifest's bucket; if it has expired, use a newer inventory")
	}
	return nil, invalid(`it is neither beside the manifest nor in the directory "../data"; ` +
		"download the data files too, or give the manifest's URL in its bucket")
}

// localCopy is a temporary copy of a data file. Parquet needs random access, and no row should be
// used before the MD5 has been checked.
type localCopy struct {
	*keylist.TempFile
	size int64
	md5  string // in hexadecimal
}

var errMissing = errors.New("the file does not exist")

// download copies the file at path. The error matches errMissing if there is none.
func download(ctx context.Context, files Files, path string) (*localCopy, error) {
	temp, err := keylist.NewTempFile()
	if err != nil {
		return nil, err
	}
	c, missing := &localCopy{TempFile: temp}, false
	attempt := func() error {
		r, err := files.Open(ctx, path)
		missing = errors.Is(err, fs.ErrNotExist)
		if missing {
			return nil
		}
		if err != nil {
			return err
		}
		defer r.Close()
		hash := md5.New()
		c.size, err = io.Copy(io.MultiWriter(io.NewOffsetWriter(temp, 0), hash), io.LimitReader(r, maxDataFile+1))
		c.md5 = hex.EncodeToString(hash.Sum(nil))
		return err
	}
	if files.Retry != nil {
		err = files.Retry(ctx, attempt)
	} else {
		err = attempt()
	}
	switch {
	case err != nil:
	case missing:
		err = errMissing
	case c.size > maxDataFile:
		err = invalid("the file is larger than %d GiB", maxDataFile>>30)
	default:
		return c, nil
	}
	return nil, errors.Join(err, temp.Close())
}

// readCSV passes the rows of a data file in CSV format to add.
func readCSV(ctx context.Context, file io.Reader, columns *layout, add func(row) error) error {
	return eachLine(ctx, file, func(rows *listformat.Rows, line string) error {
		if line == "" {
			return nil
		}
		r, err := parseRow(rows, line, columns)
		if err == nil {
			r.key, err = decodeKey(r.key)
		}
		if err != nil {
			return err
		}
		return add(r)
	})
}
