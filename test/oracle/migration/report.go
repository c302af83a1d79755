package migration

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
)

// Report holds the claims of a signed report.
type Report struct {
	Buckets map[string]*BucketClaim // by name at the source
}

// BucketClaim is what a report or a job's status says about one bucket.
type BucketClaim struct {
	State, Reason string
	Settings      []SettingClaim
	Keys          map[string]*KeyClaim `json:"-"`
}

// SettingClaim is the outcome of one bucket setting.
type SettingClaim struct{ Name, Outcome, Reason string }

// KeyClaim is what a report says about one key.
type KeyClaim struct {
	Outcome, Class string
	Lost           []string
	Entries        []Entry // oldest first
}

// Entry maps a version or delete marker to its copy.
type Entry struct {
	Index           int
	State           string
	Marker          bool
	SourceID        string    `json:"source_id"`
	SourceTime      time.Time `json:"source_time"`
	DestinationID   string    `json:"destination_id"`
	DestinationTime time.Time `json:"destination_time"`
}

// ReadReport reads a signed report in the jsonl format. bucket is the source bucket of a
// single-bucket job, or "" for a job that copies all buckets.
func ReadReport(path, bucket string) (*Report, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	report := &Report{Buckets: map[string]*BucketClaim{}}
	for decoder := json.NewDecoder(f); ; {
		var line struct {
			Record *record
			Signed struct{ Statement string } // only in the last line
		}
		if err := decoder.Decode(&line); errors.Is(err, io.EOF) {
			return report, nil
		} else if err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		if line.Record != nil {
			report.add(bucket, line.Record)
		} else if err := report.addStatement(bucket, line.Signed.Statement); err != nil {
			return nil, fmt.Errorf("read the statement of %s: %w", path, err)
		}
	}
}

// addStatement adds the outcome of a single-bucket job, which has no record for its bucket.
func (r *Report) addStatement(bucket, text string) error {
	var statement struct {
		State  string
		Bucket BucketClaim
	}
	if err := json.Unmarshal([]byte(text), &statement); err != nil || bucket == "" {
		return err
	}
	b := r.Bucket(bucket)
	b.State, b.Settings = statement.State, statement.Bucket.Settings
	return nil
}

type record struct {
	Key, Outcome, Class string
	Lost                []string
	Entry               *Entry
	Bucket              *BucketClaim
}

// Bucket returns the claim about a bucket, and adds an empty one if there is none.
func (r *Report) Bucket(name string) *BucketClaim {
	if r.Buckets[name] == nil {
		r.Buckets[name] = &BucketClaim{Keys: map[string]*KeyClaim{}}
	}
	return r.Buckets[name]
}

func (r *Report) add(bucket string, rec *record) {
	key := rec.Key
	if bucket == "" {
		bucket, key, _ = strings.Cut(key, "/")
	}
	b := r.Bucket(bucket)
	if rec.Bucket != nil {
		b.State, b.Reason, b.Settings = rec.Bucket.State, rec.Bucket.Reason, rec.Bucket.Settings
		return
	}
	if b.Keys[key] == nil {
		b.Keys[key] = &KeyClaim{}
	}
	k := b.Keys[key]
	if rec.Entry == nil {
		k.Outcome, k.Class, k.Lost = rec.Outcome, rec.Class, rec.Lost
		return
	}
	at, _ := slices.BinarySearchFunc(k.Entries, rec.Entry.Index, func(e Entry, index int) int { return e.Index - index })
	k.Entries = slices.Insert(k.Entries, at, *rec.Entry)
}

// Outcome returns the outcome of a key, or "" if the report has no record of it.
func (r *Report) Outcome(bucket, key string) string {
	if claim := r.Bucket(bucket).Keys[key]; claim != nil {
		return claim.Outcome
	}
	return ""
}
