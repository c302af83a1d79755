package ossimport

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// noLimit is the throughput value, in KB/s, that the sys.properties template uses for "unlimited".
const noLimit = 100_000_000

// Read converts an ossimport job file. machine holds the settings from the accompanying
// sys.properties, and may be the zero value.
func Read(name string, data []byte, machine Machine) (*conf.Foreign, error) {
	r, err := conf.NewForeignReader(Tool, name, unescaped(data), Keys())
	if err != nil {
		return nil, err
	}
	r.GiveID("jobName")
	audit := r.Word("jobType", "import", "import", "audit") == "audit"
	if audit {
		r.Give("type", fsm.TypeVerify, "", "jobType")
	}
	source(r)
	destination(r, audit)
	selection(r)
	if !audit {
		copying(r, machine)
	}
	checking(r, audit)
	if machine.Abort {
		r.Give("on_error", conf.OnErrorStop, "the job pauses at the first error that retrying cannot fix", "workerAbortWhenUncatchedException")
	}
	rejectUnsupported(r)
	r.Notes = append(r.Notes, machine.jobNotes()...)
	return r.Done()
}

// selection converts the keys that select objects, size tasks and repeat passes.
func selection(r *conf.ForeignReader) {
	giveTime(r, "filter.since", "importSince")
	if n := r.Count("taskObjectCountLimit", 0); n > 0 {
		// ossimport's own maximum
		r.Give("task.objects", strconv.FormatInt(min(n, 50_000), 10), "", "taskObjectCountLimit")
	}
	if n := r.Count("taskObjectSizeLimit", 0); n > 0 {
		r.Give("task.bytes", strconv.FormatInt(n, 10), "", "taskObjectSizeLimit")
	}
	if r.Bool("isIncremental", false) {
		r.Repeat("isIncremental", "incrementalModeInterval", "")
	}
}

// giveTime converts a Unix timestamp in seconds. A value of 0 means that the key is not set.
func giveTime(r *conf.ForeignReader, path, key string) {
	if seconds := r.Count(key, 0); seconds > 0 {
		at := time.Unix(seconds, 0).UTC()
		if at.Year() > 2261 {
			r.Fail(key, fmt.Sprintf("%d is not a valid Unix timestamp", seconds), "seconds, not milliseconds")
		}
		r.Give(path, at.Format(time.RFC3339), "", key)
	}
}

// copying converts the keys that control how objects are written.
func copying(r *conf.ForeignReader, m Machine) {
	if r.Bool("isSkipExistFile", false) {
		r.Give("compare", "default", "existing objects are skipped if their checksums match, or their size and "+
			"recorded modification time do; ossimport compares the size and which copy is newer. Use compare: size to "+
			"compare sizes only", "isSkipExistFile")
		r.Note("isSkipExistFile", "objects are skipped if their checksums match, or their size and recorded modification time do; use --set compare=size to compare sizes only")
	}
	parts(r)
	if m.RecordMD5 {
		r.Give("preserve.md5_hex", "true", "", "workerRecordMd5")
	}
	if m.Throughput > 0 {
		r.Give("limits.bandwidth", strconv.FormatInt(m.Throughput, 10)+"KiB",
			"this limit applies to all nodes combined; in ossimport it applies to each machine", "workerMaxThroughput(KB/s)")
	}
}

// parts converts the multipart upload keys. They do not apply if the destination is a mounted
// directory.
func parts(r *conf.ForeignReader) {
	// in bytes; from ossimport and OSS
	const minSize, maxSize, defaultSize = 100 << 10, 5 << 30, 50 << 20
	from, part := r.Bytes("multipartUploadThreshold"), r.Bytes("multipartUploadPartSize")
	if strings.EqualFold(r.Text("destType"), "nas") {
		return
	}
	if from > 0 {
		why := ""
		if taken := min(max(from, minSize), maxSize); taken != from {
			from, why = taken, "OSS accepts at most 5 GiB per request and requires parts of at least 100 KiB"
		}
		r.Give("multipart.threshold", conf.SizeText(from), why, "multipartUploadThreshold")
	}
	if part > 0 {
		why := "the part size is increased for objects that would need more than 10,000 parts"
		switch {
		case part <= minSize:
			part, why = defaultSize, "ossimport uses 50 MiB if the value is 100 KiB or less"
		case part > maxSize:
			part, why = maxSize, "this is the largest part size that OSS accepts"
		}
		r.Give("multipart.part_size", conf.SizeText(part), why, "multipartUploadPartSize")
	}
}

// checking converts the verification keys. Checksum verification needs no second read, so it
// replaces ossimport's general and detailed audit modes.
func checking(r *conf.ForeignReader, audit bool) {
	switch {
	case r.Count("lastModify", 0) == 0:
	case audit:
		r.Note("lastModify", "is ignored with jobType=audit, as in ossimport; use --set verify_until=TIME to exclude newer objects")
	default:
		giveTime(r, "verify_until", "lastModify")
		r.Note("lastModify", "applies only when this file is run as a job of type verify; a copy also includes newer "+
			"objects and verifies the version that it read")
	}
	mode := r.Word("auditMode", "general", "simple", "general", "detailed")
	switch {
	case !audit && !r.Bool("isAuditAfterImport", true):
		r.Give("verify", "none", "", "isAuditAfterImport")
	case mode == "simple":
		r.Give("verify", "size", "", "auditMode")
	}
}

// rejectUnsupported rejects features that Brigade does not support and whose absence would go
// unnoticed.
func rejectUnsupported(r *conf.ForeignReader) {
	if r.Bool("isUseExpressTunnel", false) {
		r.Fail("isUseExpressTunnel", noTunnel, "false (to use an ordinary HTTP proxy, set HTTPS_PROXY)")
	}
}

// destination converts the destination, which is an OSS bucket or, as in the related tool
// nasimport, a mounted directory.
func destination(r *conf.ForeignReader, audit bool) {
	encrypts := r.Bool("isServerSideEncryption", false) && !audit
	prefix := r.Text("destPrefix")
	if cut := strings.TrimLeft(prefix, `/\`); cut != prefix {
		r.Note("destPrefix", `the leading "/" is removed, because OSS keys cannot start with one`)
		prefix = cut
	}
	if prefix != "" && !strings.HasSuffix(prefix, "/") {
		r.Fail("destPrefix", fmt.Sprintf(`%q must end with "/": ossimport prepends it to each name, as in %q, but Brigade only copies into directories`, prefix, prefix+"photo.jpg"),
			prefix+"/")
	}
	if r.Word("destType", "oss", "oss", "nas") == "nas" {
		if r.Bool("destNeedMount", false) {
			r.Fail("destNeedMount", "Brigade does not mount file systems", "false (mount the directory first)")
		}
		if encrypts {
			r.Fail("isServerSideEncryption", "Brigade cannot encrypt files in a mounted directory", "false")
		}
		dir := folder(r, "destMountDir")
		r.Give("destination.url", dir+prefix, "", "destMountDir", "destPrefix")
		return
	}
	domain := r.Need("destDomain", "the endpoint, such as http://oss-cn-hangzhou.aliyuncs.com")
	options := conf.OSSOptions(domain, true)
	if encrypts {
		options = append(options, "sse", "AES256")
	}
	r.Give("destination.url", conf.StoreURL("oss", r.Bucket("destBucket"), prefix, options...), "", "destDomain", "destBucket", "destPrefix")
	r.GiveSecret("destination.access_key", "destAccessKey")
	r.GiveSecret("destination.secret_key", "destSecretKey")
}

// escapes matches the Unicode escapes written by native2ascii and Java's Properties.store. It also
// matches a double backslash, which does not start an escape.
var escapes = lazyre.New(`\\\\|(?:\\u[0-9a-fA-F]{4})+`)

// unescaped replaces Unicode escapes in data with their characters. Those tools never escape ASCII,
// so escapes of ASCII characters are left unchanged.
func unescaped(data []byte) []byte {
	if !utf8.Valid(data) { // in GBK, a backslash byte can be half of a character
		return data
	}
	return escapes.ReplaceAllFunc(data, func(found []byte) []byte {
		var units []uint16
		for _, digits := range strings.Split(string(found), `\u`)[1:] {
			unit, err := strconv.ParseUint(digits, 16, 16)
			if err != nil || unit < 0xa0 {
				return found
			}
			units = append(units, uint16(unit))
		}
		text := string(utf16.Decode(units))
		if text == "" || strings.ContainsRune(text, utf8.RuneError) {
			return found
		}
		return []byte(text)
	})
}
