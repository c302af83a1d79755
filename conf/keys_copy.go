package conf

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/fsm"
)

// SamplePrefix is the prefix of a verify value that reads a percentage of the objects, as in
// "sample:1%".
const SamplePrefix = "sample:"

// verifications returns the values of the verify key, from least to most thorough. The sample entry
// represents any percentage.
func verifications() []string {
	return []string{"none", "size", "headers", "checksum", SamplePrefix + "1%", "reread"}
}

// copyVerifications returns the verify values that a copy job accepts.
func copyVerifications() []string { return []string{"none", "size", "checksum"} }

func setVerify(j *Job, v value) *problem {
	words := verifications()
	text, bad := v.scalar(strings.Join(words, ", "))
	if bad != nil {
		return bad
	}
	if share, ok := strings.CutPrefix(text, SamplePrefix); ok {
		if _, err := ParseShare(share); err != nil {
			return &problem{err.Error(), "sample: followed by " + shareAllowed}
		}
		j.Verify = text
		return nil
	}
	if text == strings.TrimSuffix(SamplePrefix, ":") {
		return &problem{"sample requires the percentage of objects to read", "sample: followed by " + shareAllowed}
	}
	j.Verify, bad = v.oneOf(words)
	return bad
}

// checkVerify rejects verify values that only verify jobs support. Those jobs compare the source
// and destination after the copy is complete, whereas a copy job checks each object as it writes
// it.
func (j *Job) checkVerify() error {
	if j.Type != fsm.TypeCopy || slices.Contains(copyVerifications(), j.Verify) {
		return nil
	}
	return j.Fail("verify", fmt.Sprintf("%s cannot be used with type copy, which checks each object as it is copied; run a job of type verify afterwards", j.Verify),
		strings.Join(copyVerifications(), ", "))
}

// maxFolder is the maximum length of a trash or backup directory name in bytes. The name is
// prepended to every key saved there.
const maxFolder = 200

// overwriteKeys returns the keys that control what happens to objects that a copy would overwrite.
func overwriteKeys() []key {
	return []key{
		fieldKey("update", func(j *Job) *bool { return &j.Update }, value.boolean),
		fieldKey("backup_dir", func(j *Job) *string { return &j.BackupDir }, value.folder),
		markHarmless(fieldKey("log_files", func(j *Job) *[]string { return &j.LogFiles }, value.logPatterns)),
	}
}

// logPatterns parses log_files. An empty list is not nil, because it replaces the default.
func (v value) logPatterns() ([]string, *problem) {
	patterns, bad := v.verbatim(allowedPatterns)
	if bad != nil {
		return nil, bad
	}
	return append([]string{}, patterns...), checkPatternList(patterns)
}

// folder parses a directory relative to the destination and returns it with a trailing "/". The
// path cannot escape the destination, so it gives the job no additional access.
func (v value) folder() (string, *problem) {
	const allowed = "a directory relative to the destination, such as .old/"
	text, bad := v.scalar(allowed)
	if bad != nil {
		return "", bad
	}
	switch {
	case len(strings.TrimSuffix(text, "/")) > maxFolder:
		return "", &problem{fmt.Sprintf("is longer than %d bytes", maxFolder), allowed}
	case strings.HasPrefix(text, "/") || strings.HasPrefix(text, "~/") || strings.Contains(text, ":"):
		// not echoed: a URL may hold a secret
		return "", &problem{"must not be a URL or an absolute path, or contain a colon", allowed}
	case !utf8.ValidString(text) || strings.Contains(text, `\`) || strings.ContainsFunc(text, unicode.IsControl):
		return "", &problem{fmt.Sprintf("%q contains a backslash, a control character or invalid UTF-8", text), allowed}
	}
	path := strings.TrimSuffix(text, "/")
	for name := range strings.SplitSeq(path, "/") {
		// some file systems strip trailing dots and spaces
		if name == "" || strings.TrimRight(name, ". ") != name {
			return "", &problem{fmt.Sprintf("%q has a path component that is empty or ends in a dot or a space", text), allowed}
		}
	}
	return path + "/", nil
}

// checkOverwrites rejects update and backup_dir for jobs that write nothing.
func (j *Job) checkOverwrites() error {
	switch {
	case j.Type == fsm.TypeCopy:
	case j.Update:
		return j.Fail("update", "cannot be used with type "+j.Type, "type copy")
	case j.BackupDir != "":
		return j.Fail("backup_dir", "cannot be used with type "+j.Type, "type copy")
	}
	return nil
}

// Allowed range of the multipart threshold and part size: from the smallest part that any store
// accepts to the largest request that all stores accept.
const (
	minPartSize = 100 << 10
	largestPart = 5 << 30
)

func multipartKeys() []key {
	return []key{
		{path: "multipart"},
		fieldKey("multipart.threshold", func(j *Job) *int64 { return &j.Multipart.Threshold }, value.partSize),
		fieldKey("multipart.part_size", func(j *Job) *int64 { return &j.Multipart.PartSize }, value.partSize),
	}
}

// partSize parses a part size. 0 lets the node choose.
func (v value) partSize() (int64, *problem) {
	const allowed = "100KiB to 5GiB, or 0 to choose automatically"
	n, bad := v.size(0)
	if bad == nil && n != 0 && (n < minPartSize || n > largestPart) {
		return 0, &problem{v.text + " is out of range", allowed}
	}
	return n, bad
}

// SizeText formats n bytes for a job file, using the largest unit that divides n evenly.
func SizeText(n int64) string {
	for _, u := range []struct {
		bytes int64
		name  string
	}{{1 << 30, "GiB"}, {1 << 20, "MiB"}, {1 << 10, "KiB"}} {
		if n > 0 && n%u.bytes == 0 {
			return strconv.FormatInt(n/u.bytes, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

// MaxRetries is the maximum value of the retries key. That many retries take about a day.
const MaxRetries = 100

// OnErrorStop is the on_error value that pauses a job at the first permanent error.
const OnErrorStop = "stop"

func failureKeys() []key {
	return []key{
		markLive(fieldKey("retries", func(j *Job) **int { return &j.Retries }, func(v value) (*int, *problem) {
			n, bad := intRange[int](0, MaxRetries)(v)
			return &n, bad
		})),
		defaultedEnumKey("on_error", func(j *Job) *string { return &j.OnError }, "continue", OnErrorStop),
	}
}

// serverCopyKeys returns the key that turns server-side copies off. It is stored as its negation,
// because older jobs lack the field.
func serverCopyKeys() []key {
	return []key{{path: "server_side_copy", set: func(j *Job, v value) *problem {
		allowed, bad := v.boolean()
		j.NoServerSideCopy = !allowed
		return bad
	}}}
}
