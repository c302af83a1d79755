package osstransfer

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
)

// Read converts an osstransfer job file. Times in the file are interpreted in zone, which is
// normally the local time zone.
func Read(name string, data []byte, zone *time.Location) (*conf.Foreign, error) {
	r, err := conf.NewForeignReader(Tool, name, data, Keys())
	if err != nil {
		return nil, err
	}
	r.GiveID("job-ID")
	r.Need("job-type", "transfer, check")
	check := r.Word("job-type", "transfer", "transfer", "check") == "check"
	if check {
		r.Give("type", fsm.TypeVerify, "", "job-type")
	}
	source(r)
	destination(r)
	selection(r, zone)
	checking(r, check)
	return r.Done()
}

// destination converts the destination, which is an S3-compatible bucket.
func destination(r *conf.ForeignReader) {
	endpoint := r.Need("des-endpoint", "the endpoint, such as https://s3.cn-north-1.jdcloud-oss.com")
	prefix := folderIn(r, "des-prefix")
	r.Give("destination.url", conf.StoreURL("s3", r.Bucket("des-bucketName"), prefix, "endpoint", strings.TrimRight(endpoint, "/")), "",
		"des-endpoint", "des-bucketName", "des-prefix")
	r.GiveSecret("destination.access_key", "des-accesskey")
	r.GiveSecret("destination.secret_key", "des-secretkey")
}

// folderIn returns the value of a key that holds a directory in a bucket. Like osstransfer, it adds
// a trailing "/".
func folderIn(r *conf.ForeignReader, key string) string {
	prefix := strings.TrimLeft(r.Text(key), "/")
	if prefix != r.Text(key) {
		r.Note(key, `the leading "/" is removed; osstransfer kept it in each object key`)
	}
	if prefix == "" || strings.HasSuffix(prefix, "/") {
		return prefix
	}
	return prefix + "/"
}

// selection converts the keys that select objects, size tasks and repeat passes.
func selection(r *conf.ForeignReader, zone *time.Location) {
	since(r, zone)
	if n := r.Count("task-filenumbers", 0); n > 0 {
		r.Give("task.objects", strconv.FormatInt(min(n, 10_000_000), 10), "", "task-filenumbers")
	}
	if n := r.Count("task-size", 0); n > 0 {
		r.Give("task.bytes", strconv.FormatInt(min(n, 1<<30), 10)+"MiB", "", "task-size")
	}
	if r.Bool("sync-enable-increment", true) {
		r.Repeat("sync-enable-increment", "sync-increment-interval", "is enabled (the default): ")
	}
}

// since converts sync-since, the earliest modification time to copy, from zone to UTC.
func since(r *conf.ForeignReader, zone *time.Location) {
	text := r.Text("sync-since")
	if text == "" {
		return
	}
	// osstransfer copies every URL, and many servers report no modification time
	if strings.EqualFold(r.Text("src-filetype"), "urlfile") {
		r.Note("sync-since", "has no effect on a URL list")
		return
	}
	var at time.Time
	var err error
	for _, layout := range []string{time.DateTime, "2006-01-02T15:04:05", "2006/1/2 15:04:05", time.DateOnly} {
		if at, err = time.ParseInLocation(layout, text, zone); err == nil {
			break
		}
	}
	switch {
	case err != nil:
		r.Fail("sync-since", fmt.Sprintf("%q is not a valid time", text), "YYYY-MM-DD HH:MM:SS, in this machine's time zone")
	case at.Year() <= 1970: // osstransfer's convention for "all objects"
	default:
		last := at.Add(-time.Nanosecond).UTC() // sync-since is inclusive, but filter.since is exclusive
		r.Give("filter.since", last.Format(time.RFC3339Nano), "interpreted in this machine's time zone as "+at.Format(time.RFC3339), "sync-since")
		r.Note("sync-since", "is interpreted in this machine's time zone: "+at.Format(time.RFC3339))
	}
}

// checking converts the verification keys.
func checking(r *conf.ForeignReader, check bool) {
	when := r.Word("check-time", "now", "now", "never", "future")
	mode := r.Word("check-mode", "md5", "md5", "head")
	switch {
	case !check && when != "now":
		r.Give("verify", "none", "", "check-time")
		if when == "future" {
			r.Note("check-time", "verify later with job-type=check; to verify without the source, run brigade ctl report JOB -o FILE, "+"then brigade verify-report FILE --against DST")
		}
	case mode == "head":
		r.Give("verify", "size", "", "check-mode")
	default:
		r.Give("record_md5", "true", "brigade ctl export --format osstransfer writes the MD5 list", "check-mode")
	}
}
