package play

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/oracle"
)

// Option is an option that sequences change. Its value is the key in a job file.
type Option string

// The options, and the values that they take.
const (
	Since     Option = "filter.since"       // relative or absolute
	Include   Option = "filter.include"     // patterns
	Exclude   Option = "filter.exclude"     // patterns
	MinSize   Option = "filter.min_size"    // bytes
	MaxSize   Option = "filter.max_size"    // bytes
	MinAge    Option = "filter.min_age"     // sinceAge
	MaxAge    Option = "filter.max_age"     // sinceAge
	Rules     Option = "filter.rules"       // ordered rules
	List      Option = "filter.keys_from"   // keys
	Delete    Option = "delete.mode"        // apply or plan
	Trash     Option = "delete.trash"       // trashDir
	Backup    Option = "backup_dir"         // backupDir
	Update    Option = "update"             // true
	Xattrs    Option = "preserve.xattrs"    // true
	StopAfter Option = "stop_after.objects" // a count

	// These three are drawn only for the last passes of a sequence; see drawDialects.
	Patterns         Option = "filter.patterns"           // rclone or aws
	RcloneRules      Option = "filter.rclone_rules"       // rclone's rules
	ExcludeIfPresent Option = "filter.exclude_if_present" // markerName

	// These four are drawn only for the last passes of a sequence; see drawToolOptions.
	Compare    Option = "compare"              // rclone
	MediaTypes Option = "preserve.media_types" // rclone or aws
	DirMarkers Option = "filter.dir_markers"   // false
	MTime      Option = "preserve.mtime"       // upload

	// These two have an effect only together with Delete.
	DeleteExcluded Option = "delete.excluded"   // true
	PruneDirs      Option = "delete.prune_dirs" // true

	LogFiles Option = "log_files" // allLogs or noLogs; see drawLogFiles

	ServerSideCopy Option = "server_side_copy" // false

	// These three are drawn only for sequences to buckets.
	SetTags         Option = "set.tags"          // requestedName=VALUE
	SetMetadata     Option = "set.metadata"      // requestedName=VALUE
	SetCacheControl Option = "set.cache_control" // a header value

	// These two are drawn only for sequences between disks.
	HardLinks Option = "preserve.hard_links" // true
	DirTimes  Option = "preserve.dir_times"  // true

	PlaceLabels Option = "placement.labels" // nodeLabel
	PlaceNodes  Option = "placement.nodes"  // names, among them nodeName
)

// The name and the label of the node. Every placement that sequences draw selects it.
const nodeName, nodeLabel = "oracle", "site=here"

// The values of Since. Both go back one day, so no object of a sequence is near the limit.
const (
	relative = "relative"
	absolute = "absolute"
	sinceAge = 24 * time.Hour
)

// The backup and trash directories sort between the keys that sequences use.
const backupDir, trashDir = "kept/", "trash/"

// Options holds the values of a job's options. An option without values is off.
type Options map[Option][]string

func (o Options) has(option Option) bool { return len(o[option]) > 0 }

// get returns the value of an option that takes a single one, or "" if the option is off.
func (o Options) get(option Option) string { return strings.Join(o[option], ",") }

// number returns the value of a numeric option, or 0 if the option is off.
func (o Options) number(option Option) int {
	n, _ := strconv.Atoi(o.get(option))
	return n
}

// conflict reports whether the program must reject the options.
func (o Options) conflict() bool { return o.has(Delete) && o.has(List) }

// sameJob reports whether two sets of options differ at most in stop_after, which can change during
// a pass.
func (o Options) sameJob(other Options) bool {
	for _, c := range optionChances {
		if c.option != StopAfter && !slices.Equal(o[c.option], other[c.option]) {
			return false
		}
	}
	differs := func(option Option) bool { return !slices.Equal(o[option], other[option]) }
	if slices.ContainsFunc(slices.Concat(limitOptions, dialectOptions, toolOptions, []Option{LogFiles}), differs) {
		return false
	}
	if o.has(HardLinks) != other.has(HardLinks) || o.has(DirTimes) != other.has(DirTimes) {
		return false
	}
	return !o.has(Delete) || o.has(DeleteExcluded) == other.has(DeleteExcluded) && o.has(PruneDirs) == other.has(PruneDirs)
}

// filter returns the oracle's model of the current filter.
func (w *world) filter() oracle.Filter {
	o := w.options
	f := oracle.Filter{Include: o[Include], Exclude: o[Exclude], MinSize: o.number(MinSize), MaxSize: o.number(MaxSize), Rules: o[Rules]}
	f.Dialect, f.RcloneRules, f.Marked = o.get(Patterns), o[RcloneRules], w.markedDirectories()
	f.NoDirMarkers = o.has(DirMarkers)
	if o.has(MinAge) {
		f.Newest = w.created.Add(-sinceAge)
	}
	if o.has(MaxAge) {
		f.Oldest = w.created.Add(-sinceAge)
	}
	if o.has(Since) {
		f.Since = w.created.Add(-sinceAge)
	}
	// A node knows only absolute times: ctl converts an age before it sends the job.
	f.Relative = o.get(Since) == relative && w.job == nil
	f.Unfinished = w.unfinished
	if w.last != nil {
		f.LastRun = w.last.Ended
	}
	return f
}

// sinceTime returns the value of since as a time. A relative one moves from pass to pass.
func (w *world) sinceTime() string {
	base := w.created
	if w.options.get(Since) == relative {
		base = time.Now()
	}
	return base.Add(-sinceAge).UTC().Format(time.RFC3339Nano)
}

// writeList writes the current key list to a file named after its content, and returns the path.
// It returns "" if the job has no list.
func (w *world) writeList() (string, error) {
	if !w.options.has(List) {
		return "", nil
	}
	var text bytes.Buffer
	for _, key := range w.options[List] {
		fmt.Fprintf(&text, "\\b64:%s\n", base64.StdEncoding.EncodeToString([]byte(key)))
	}
	path := filepath.Join(w.dir, fmt.Sprintf("keys-%.4x.txt", sha256.Sum256(text.Bytes())))
	if _, err := os.Stat(path); err == nil {
		// Do not rewrite the file: a node would treat a new modification time as a changed list.
		return path, nil
	}
	return path, os.WriteFile(path, text.Bytes(), 0o600)
}

// deleteLimits returns delete.max_share and delete.allowance. Both pairs permit every deletion that a
// sequence can need, so the choice must not change any result.
func (w *world) deleteLimits() (share string, allowance int) {
	if w.Seed%3 == 0 {
		return "1%", 1000
	}
	return "100%", 0
}

// deleteLimitFlags returns deleteLimits as flags or, for some seeds, a form of --max-delete that also
// permits every deletion.
func (w *world) deleteLimitFlags() []string {
	if w.Seed%3 == 1 {
		return []string{"--max-delete=" + []string{"1000", "100%", "unlimited"}[w.Seed/3%3]}
	}
	share, allowance := w.deleteLimits()
	return []string{"--set=delete.max_share=" + share, fmt.Sprint("--set=delete.allowance=", allowance)}
}

// flags returns the current options as flags of import.
func (w *world) flags() ([]string, error) {
	o := w.options
	var flags []string
	add := func(flag, prefix string, option Option) {
		for _, value := range o[option] {
			flags = append(flags, flag+"="+prefix+value)
		}
	}
	if o.get(Patterns) == "aws" { // The last match decides.
		add("--exclude", "", Exclude)
		add("--include", "", Include)
	} else {
		add("--include", "", Include)
		add("--exclude", "", Exclude)
	}
	add("--set", "filter.patterns=", Patterns) // --patterns would also give other flags the meaning of that tool.
	add("--filter", "", RcloneRules)
	add("--exclude-if-present", "", ExcludeIfPresent)
	for _, option := range toolOptions {
		add("--set", string(option)+"=", option)
	}
	add("--set", "log_files=", LogFiles)
	add("--set-tag", "", SetTags)
	add("--min-size", "", MinSize)
	add("--set", "filter.max_size=", MaxSize)
	add("--min-age", "", MinAge)
	add("--max-age", "", MaxAge)
	if o.has(Rules) {
		flags = append(flags, "--set=filter.rules="+o.get(Rules))
	}
	add("--delete", "", Delete)
	add("--trash", "", Trash)
	add("--backup-dir", "", Backup)
	add("--update", "", Update)
	add("--set", string(Xattrs)+"=", Xattrs)
	add("--set", "server_side_copy=", ServerSideCopy)
	add("--set", "preserve.hard_links=", HardLinks)
	add("--set", "preserve.dir_times=", DirTimes)
	add("--set-metadata", "", SetMetadata)
	add("--cache-control", "", SetCacheControl)
	add("--stop-after", "objects=", StopAfter)
	for _, option := range []Option{PlaceLabels, PlaceNodes} { // An import ignores both.
		if o.has(option) {
			flags = append(flags, "--set="+string(option)+"="+o.get(option))
		}
	}
	if o.has(Delete) {
		flags = append(flags, w.deleteLimitFlags()...)
		add("--delete-excluded", "", DeleteExcluded)
		add("--prune-dirs", "", PruneDirs)
	} else if o.has(Trash) {
		flags = append(flags, "--set=delete.mode=off")
	}
	if w.filter().Relative {
		flags = append(flags, "--since="+sinceAge.String())
	} else if o.has(Since) {
		flags = append(flags, "--since="+w.sinceTime())
	}
	list, err := w.writeList()
	if list != "" {
		flags = append(flags, "--set=filter.keys_from="+list)
	}
	return flags, err
}

// description returns the job with the current options as JSON for a node, and the path of its list.
func (w *world) description(id string) (text []byte, list string, err error) {
	o := w.options
	// Automatic retries are off because one would start in the middle of a slow sequence.
	job := map[string]any{"id": id, "task": map[string]any{"objects": w.Tasks}, "retries": 0}
	set := func(option Option, value any) {
		parent, name, nested := strings.Cut(string(option), ".")
		if !nested {
			job[parent] = value
			return
		}
		if job[parent] == nil {
			job[parent] = map[string]any{}
		}
		job[parent].(map[string]any)[name] = value
	}
	for name, side := range map[Option]shelf{"source": w.src, "destination": w.dst} {
		set(name+".url", side.location())
		if frontOf(side) != nil {
			set(name+".access_key", accessKey)
			set(name+".secret_key", secretKey)
		}
	}
	if list, err = w.writeList(); err != nil {
		return nil, "", err
	}
	if w.Moves {
		for key, value := range w.moveKeys() {
			set(key, value)
		}
	}
	if w.Watch {
		set("watch.source", w.watchSource())
	}
	if o.has(Delete) || o.has(Trash) {
		set(Delete, "off")
		share, allowance := w.deleteLimits()
		set("delete.max_share", share)
		set("delete.allowance", allowance)
		set(DeleteExcluded, o.has(DeleteExcluded))
		set(PruneDirs, o.has(PruneDirs))
	}
	for option, value := range map[Option]any{
		Since: w.sinceTime(), Include: o[Include], Exclude: o[Exclude], MinSize: o.number(MinSize),
		MaxSize: o.number(MaxSize), MinAge: o.get(MinAge), MaxAge: o.get(MaxAge), Rules: o[Rules],
		List: "file://" + list, Delete: o.get(Delete), Trash: o.get(Trash), Backup: o.get(Backup),
		Update: true, Xattrs: true, StopAfter: o.number(StopAfter), PlaceLabels: o[PlaceLabels], PlaceNodes: o[PlaceNodes],
		SetMetadata: o[SetMetadata], SetCacheControl: o.get(SetCacheControl),
		Patterns: o.get(Patterns), RcloneRules: o[RcloneRules], ExcludeIfPresent: o[ExcludeIfPresent], SetTags: o[SetTags],
		Compare: o.get(Compare), MediaTypes: o.get(MediaTypes), DirMarkers: false, MTime: o.get(MTime),
		ServerSideCopy: false, HardLinks: true, DirTimes: true, LogFiles: o[LogFiles],
	} {
		if o.has(option) {
			set(option, value)
		}
	}
	text, err = json.Marshal(job)
	return text, list, err
}
