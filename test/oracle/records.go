package oracle

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/klauspost/compress/zstd"
)

// Record is one object's entry in a report. It has only documented fields.
type Record struct {
	Key       string            `json:"key"`
	KeyBase64 []byte            `json:"key_base64"`
	Outcome   string            `json:"outcome"`
	Size      int64             `json:"size"`
	Modified  time.Time         `json:"mtime"`
	Version   string            `json:"version"`
	Sums      map[string]string `json:"sums"`
	ETag      string            `json:"etag"`
	Source    string            `json:"source_checked"`
	Sent      string            `json:"sent_checked"`
	Listed    bool              `json:"listed"`
	Recovered bool              `json:"recovered"`
	How       string            `json:"how"`
	Grew      bool              `json:"grew"`
	Class     string            `json:"class"`
	Reason    string            `json:"reason"`
	Evidence  *Evidence         `json:"evidence"`
}

// ExactKey returns the object's key, even if it is not valid UTF-8.
func (r *Record) ExactKey() string {
	if r.KeyBase64 != nil {
		return string(r.KeyBase64)
	}
	return r.Key
}

// claims lists the checks that the record says were performed.
func (r *Record) claims() string {
	text := ""
	for _, c := range []struct {
		holds bool
		what  string
	}{
		{r.Recovered, "recovered"}, {r.Source != "", "source checked by " + r.Source}, {r.Sent != "", "upload checked by " + r.Sent}, {r.Listed, "listed"},
	} {
		if c.holds {
			text += ", " + c.what
		}
	}
	return text
}

// ReadRecords reads a stream of JSON records.
func ReadRecords(from io.Reader) (records []Record, err error) {
	dec := json.NewDecoder(bufio.NewReader(from))
	for {
		var r Record
		err := dec.Decode(&r)
		if errors.Is(err, io.EOF) {
			return records, nil
		}
		if err != nil {
			return nil, fmt.Errorf("read record %d: %w", len(records)+1, err)
		}
		records = append(records, r)
	}
}

// ReadReport reads an import's compressed report, report.jsonl.zst.
func ReadReport(from io.Reader) ([]Record, error) {
	text, err := zstd.NewReader(from, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, fmt.Errorf("unpack records: %w", err)
	}
	defer text.Close()
	return ReadRecords(text)
}

// lastRecords returns the last record of each key.
func lastRecords(records []Record) map[string]Record {
	last := map[string]Record{}
	for _, r := range records {
		last[r.ExactKey()] = r
	}
	return last
}

// document is the job status that the program prints as JSON.
type document struct {
	State   string           `json:"state"`
	Objects map[string]int64 `json:"objects"`
	Bytes   map[string]int64 `json:"bytes"`
	Tasks   struct {
		Failed int64 `json:"failed"`
	} `json:"tasks"`
}

// NewOutcome builds an Outcome from the program's exit code, its --json output and its records.
func NewOutcome(exit int, printed []byte, records []Record) (*Outcome, error) {
	var d document
	if err := json.Unmarshal(printed, &d); err != nil {
		return nil, fmt.Errorf("decode the job status: %w: %q", err, printed)
	}
	return &Outcome{Exit: exit, State: d.State, Objects: d.Objects, Bytes: d.Bytes, Lost: d.Tasks.Failed, Records: records}, nil
}
