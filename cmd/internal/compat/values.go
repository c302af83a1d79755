package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
)

// This file holds the rows whose equivalent depends on their value or on the rest of the line.

// compareBy selects a comparison. If several flags do, the one that overwrites less wins, whatever
// their order.
func compareBy(mode string) func(*line, string) error {
	order := []string{"", "default", "always", "size", "missing"}
	return func(l *line, _ string) error {
		switch given, ok := l.own["compare"]; {
		case l.verb == "check" && mode == "size":
			l.add("--verify=size")
		case l.readsStdin() && mode == "missing":
			return errStreamReplaces
		case l.reference.Flag("compare") == nil && l.verb != submitVerb:
			return l.errInapplicable()
		case ok && given != mode:
			return errors.New("it conflicts with --compare; give only one of them")
		case slices.Index(order, mode) > slices.Index(order, l.compare):
			l.compare = mode
		}
		return nil
	}
}

func overwrite(l *line, _ string) error {
	if l.verb == "rm" { // mc rm --force
		l.add("--yes")
		return nil
	}
	return compareBy("default")(l, "")
}

func immutable(l *line, _ string) error {
	if slices.Contains([]string{"sync", "move", "moveto"}, l.verb) || l.has("delete") || l.has("move") {
		return errors.New("a changed object would not stop the deletions, as it does in rclone; run brigade check first, or use brigade copy")
	}
	return compareBy("missing")(l, "")
}

func combined(l *line, file string) error {
	if file != "-" {
		return errors.New("the list cannot be written to a file; use -v and redirect the output")
	}
	l.add("--verbose")
	return nil
}

// versionAt converts a time. As in rclone, one without a zone is in local time.
func versionAt(l *line, text string) error {
	for _, layout := range []string{"2006-01-02T15:04:05", time.DateTime, time.DateOnly, "2006.01.02", "2006.01.02T15:04", "2006.01.02T15:04:05"} {
		if at, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			text = at.Format(time.RFC3339)
		}
	}
	text, _ = cli.RelativeTime(text, time.Now())
	l.add("--at=" + text)
	return nil
}

// maxDelete handles --max-delete for the commands that do not have that flag.
func maxDelete(l *line, _ string) error {
	switch {
	case l.verb == "move" || l.verb == "moveto" || l.verb == "mv":
		return errors.New("a move deletes every object that it has copied; select fewer with filters, and preview them with --dry-run")
	case l.verb == "check" || l.neverDeletes():
		return nil
	}
	return l.errInapplicable()
}

// adaptMaxDelete handles the uses of Brigade's own --max-delete that come from rclone's scripts, which
// pass the flag to every command.
func (l *line) adaptMaxDelete() error {
	if !l.has("max-delete") {
		return nil
	}
	switch isZero := l.own["max-delete"] == "0"; {
	case l.neverDeletes():
		l.drop("max-delete")
	case isZero && l.verb == "rm":
		return errors.New("flag --max-delete: 0 allows no deletion; to see what would be deleted, use --dry-run")
	case isZero:
		l.remark("--max-delete 0: deletions are only listed, and do not fail the run")
	}
	return nil
}

// maxDepth excludes the deeper keys. Other filters could override that rule, or delete what it excludes.
func maxDepth(l *line, text string) error {
	depth, err := strconv.Atoi(text)
	switch {
	case depth == -1:
	case err != nil || depth < 1 || depth > 100:
		return errors.New("expected a depth from 1 to 100, or -1")
	case l.has("delete-excluded"):
		return errors.New("--delete-excluded would delete the deeper objects; omit --delete-excluded")
	case slices.ContainsFunc(strings.Fields("include include-from filter filter-from files-from"), l.has) || l.seen["--files-from-raw"]:
		return errors.New("it can be combined only with excludes; omit it, and start the patterns with a slash, as in '/*.jpg'")
	default:
		l.add("--filter=- /" + strings.Repeat("*/", depth) + "**")
	}
	return nil
}

// notInDownload rejects a flag with which aws-cli would not run a download.
func notInDownload(l *line, _ string) error {
	if len(l.places) == 2 && isLocal(l.places[1]) {
		return errors.New("it does not apply to a download; omit it")
	}
	return nil
}

// multipartUploads translates a switch that is true, false or unset.
func multipartUploads(l *line, text string) error {
	if on, err := strconv.ParseBool(text); err == nil && !on && len(l.places) == 2 {
		l.add("--set=multipart.threshold=5GiB")
	}
	return nil
}

// neverDeletes reports whether the line is certain to be a plain copy or check.
func (l *line) neverDeletes() bool {
	asked := l.has("delete") || l.seen["--remove"] || slices.ContainsFunc(l.flags, func(arg string) bool {
		return strings.Contains(arg, "delete.mode") || strings.Contains(arg, "preset")
	})
	copies := slices.Contains([]string{"copy", "cp", "copyto", "check", "mirror"}, l.verb) || l.verb == "sync" && l.likeAWS()
	return copies && !asked && len(l.places) == 2
}

func pruneSource(l *line, _ string) error {
	if l.verb != "move" { // For the other commands, --prune-dirs is about the destination.
		return l.errInapplicable()
	}
	l.add("--prune-dirs")
	l.add("--set=move.empty_dirs=delete")
	return nil
}

func storageClass(l *line, class string) error {
	l.classGiven = true
	if len(l.places) != 2 || !isLocal(l.places[1]) { // Files have no class, so the other tools ignore it too.
		l.add("--set=preserve.storage_class=" + class)
	}
	return nil
}

// writeOption sets an option of the destination that applies to new objects.
func writeOption(name string) func(*line, string) error {
	return func(l *line, value string) error {
		l.add("--dst-option=" + name + "=" + value)
		return nil
	}
}

// grants translates the one grant that is common in scripts and has a canned ACL.
func grants(l *line, grant string) error {
	if grant != "read=uri=http://acs.amazonaws.com/groups/global/AllUsers" || l.seen["--acl"] {
		return errors.New("only read access for AllUsers can be granted, and not together with --acl; use --acl alone, or a bucket policy")
	}
	return writeOption("acl")(l, "public-read")
}

// urlOption sets an option of every s3:// location.
func urlOption(name string) func(*line, string) error {
	return func(l *line, value string) error {
		if l.isJobFile() {
			return fmt.Errorf("it cannot change a job file; add the option %s to the URLs there", name)
		}
		for i := range l.places {
			if i == 0 && name == "region" && l.seen["--source-region"] {
				continue
			}
			if err := l.setOption(i, name, value); err != nil {
				return err
			}
		}
		return nil
	}
}

func urlSwitch(name string) func(*line, string) error {
	return func(l *line, _ string) error { return urlOption(name)(l, "true") }
}

func sourceRegion(l *line, region string) error {
	if len(l.places) != 2 {
		return errors.New("it needs SRC and DST")
	}
	return l.setOption(0, "region", region)
}

// setOption adds an option to the location l.places[i], unless that is a local path.
func (l *line) setOption(i int, name, value string) error {
	place := l.places[i]
	if isLocal(place) {
		return nil
	}
	if !strings.HasPrefix(place, "s3://") {
		return fmt.Errorf("it applies only to s3:// URLs; set the option %s in the remote or URL instead", name)
	}
	path, query, _ := strings.Cut(place, "?")
	options, err := url.ParseQuery(query)
	switch {
	case err != nil:
		return errors.New("the location has invalid options")
	case options.Has(name) && options.Get(name) != value:
		return fmt.Errorf("the option %s is given twice, with different values", name)
	}
	options.Set(name, value)
	l.places[i] = path + "?" + strings.NewReplacer("%3A", ":", "%2F", "/").Replace(options.Encode())
	return nil
}

// customerKey translates the key of the objects that aws-cli writes or, in a download, reads.
func customerKey(l *line, key string) error {
	if len(l.places) != 2 || isLocal(l.places[1]) {
		return sourceCustomerKey(l, key)
	}
	return addKeyFile(l, "--dst-sse-c-key", key)
}

func sourceCustomerKey(l *line, key string) error { return addKeyFile(l, "--src-sse-c-key", key) }

func addKeyFile(l *line, flag, key string) error {
	for _, scheme := range []string{"fileb://", "file://"} {
		if path, ok := strings.CutPrefix(key, scheme); ok {
			l.add(flag + "=file:" + path)
			return nil
		}
	}
	return fmt.Errorf("other users can read a command line; write fileb://PATH, or use %s env:NAME", flag)
}

// customerAlgorithm only checks that there is a key, because AES256 is the only algorithm.
func customerAlgorithm(l *line, _ string) error {
	if !l.seen["--sse-c-key"] && !l.seen["--sse-c-copy-source-key"] && !l.has("src-sse-c-key") && !l.has("dst-sse-c-key") {
		return errors.New("the key is missing; add --sse-c-key fileb://PATH")
	}
	return nil
}

// setProperty sets a content header or, for any other name, user metadata.
func (l *line) setProperty(name, value string) {
	name = strings.ToLower(strings.TrimSpace(name))
	switch name {
	case "cache-control", "content-type", "content-disposition", "content-encoding", "content-language", "expires":
		l.add("--" + name + "=" + value)
	default:
		l.add("--set-metadata=" + strings.TrimPrefix(name, "x-amz-meta-") + "=" + value)
	}
}

var errPairs = errors.New("expected NAME=VALUE")

func metadataSet(l *line, pair string) error {
	name, value, ok := strings.Cut(pair, "=")
	switch {
	case !ok:
		return errPairs
	case !l.seen["--metadata"] && !l.seen["-M"]:
		return errors.New("rclone ignores it without --metadata; use --set-metadata")
	case slices.Contains([]string{"tier", "mtime", "atime", "btime", "mode", "uid", "gid"}, strings.ToLower(name)):
		return fmt.Errorf("%s is a property of the file or object, and cannot be set as metadata; omit it", name)
	}
	l.setProperty(name, value)
	return nil
}

// attributes translates mc's "NAME=VALUE;NAME=VALUE".
func attributes(l *line, text string) error {
	if strings.ContainsAny(text, `"'`) {
		return errors.New("quoted values are not supported; use --header or --set-metadata for each one")
	}
	for pair := range strings.SplitSeq(strings.TrimSuffix(text, ";"), ";") {
		name, value, ok := strings.Cut(pair, "=")
		if lower := strings.ToLower(name); !ok {
			return errPairs
		} else if strings.HasPrefix(lower, "x-amz-") && !strings.HasPrefix(lower, "x-amz-meta-") {
			return fmt.Errorf("the header %.50q cannot be set; see --acl, --storage-class and --sse", name)
		}
		l.setProperty(name, value)
	}
	return nil
}

// tags translates mc's "NAME=VALUE&NAME=VALUE".
func tags(l *line, text string) error {
	pairs, err := url.ParseQuery(text)
	if err != nil {
		return errPairs
	}
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		l.add("--set-tag=" + name + "=" + pairs.Get(name))
	}
	return nil
}

// awsMetadata translates a JSON object or "NAME=VALUE,NAME=VALUE". As in aws-cli, the values replace
// the source's metadata unless there is a directive.
func awsMetadata(l *line, text string) error {
	pairs := map[string]string{}
	if json.Unmarshal([]byte(text), &pairs) != nil {
		for pair := range strings.SplitSeq(text, ",") {
			name, value, ok := strings.Cut(pair, "=")
			if !ok || strings.ContainsAny(pair, `"'{[\`) {
				return errors.New("expected NAME=VALUE,NAME=VALUE without quotes, or a JSON object of strings")
			}
			pairs[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		l.add("--set-metadata=" + name + "=" + pairs[name])
	}
	if l.seen["--metadata-directive"] {
		return nil
	}
	return metadataDirective(l, "REPLACE")
}

// betweenBuckets reports whether neither location is a local path.
func (l *line) betweenBuckets() bool { return !slices.ContainsFunc(l.places, isLocal) }

func metadataDirective(l *line, directive string) error {
	switch {
	case directive != "COPY" && directive != "REPLACE":
		return errors.New("expected COPY or REPLACE")
	case directive == "REPLACE" && l.betweenBuckets():
		l.add("--set=preserve.metadata=false")
	}
	return nil
}

func copyProps(l *line, which string) error {
	switch {
	case !slices.Contains([]string{"none", "metadata-directive", "default"}, which):
		return errors.New("expected none, metadata-directive or default")
	case which == "none":
		return metadataDirective(l, "REPLACE")
	case which == "default" && l.betweenBuckets():
		l.add("--set=preserve.tags=true")
	}
	return nil
}

func legalHold(l *line, status string) error {
	switch strings.ToUpper(status) {
	case "ON":
		l.add("--legal-hold")
	case "OFF":
	default:
		return errors.New("expected ON or OFF")
	}
	return nil
}

// sizeKey sets a job key to a size in rclone's units.
func sizeKey(key string) func(*line, string) error {
	return func(l *line, text string) error {
		size, err := cli.RcloneSize(text)
		if l.verb == "rm" || l.verb == "cat" || l.verb == "check" { // Scripts pass the same flags to every command.
			return err
		}
		if key == "multipart.threshold" && size == "0" { // rclone's way to ask for multipart uploads always
			size = "100KiB"
		}
		l.add("--set=" + key + "=" + size)
		return err
	}
}

func maxTransfer(l *line, text string) error {
	size, err := cli.RcloneSize(text)
	l.add("--stop-after=bytes=" + size)
	return err
}

// requestLimit translates a rate, for which 0 means no limit.
func requestLimit(l *line, text string) error {
	rate, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil || rate != 0 && !(rate >= 1 && rate <= math.MaxInt32):
		return errors.New("expected at least one request per second, or 0")
	case l.verb == "rm" && len(l.places) == 1 && isLocal(l.places[0]): // no requests
	case rate > 0 && l.verb == "rm":
		return l.errInapplicable()
	case rate > 0:
		l.add(fmt.Sprintf("--set=limits.requests=%d", int64(rate)))
	}
	return nil
}

func logLevel(l *line, level string) error {
	if strings.EqualFold(level, "NOTICE") {
		level = "warn"
	}
	l.add("--log-level=" + level)
	return nil
}

// logFormat keeps Brigade's formats. rclone's other values only choose the fields of a line.
func logFormat(l *line, fields string) error {
	format := "text"
	if slices.Contains(strings.Split(strings.ToLower(fields), ","), "json") {
		format = "json"
	}
	l.add("--log-format=" + format)
	return nil
}
