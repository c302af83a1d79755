package migration

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/transfer/filter"
)

// specOf returns the spec of a stored job.
func specOf(j *fsm.Job) (spec fsm.Spec) {
	_ = json.Unmarshal(j.Spec, &spec) // The state holds only valid specs.
	return spec
}

// patternsOf returns the filter for a job's patterns. A job whose patterns are invalid never runs.
func patternsOf(spec *fsm.Spec) *filter.Filter {
	f, _ := conf.CompilePatterns(spec)
	return cmp.Or(f, new(filter.Filter))
}

// excludes reports whether a filter leaves out a key, or every key below a prefix that ends in a slash.
func excludes(f *filter.Filter, path []byte) bool {
	dir, isDir := strings.CutSuffix(string(path), "/")
	if isDir {
		return f.SkipsDirectory(dir)
	}
	return dir != "" && f.SkipsKey(dir)
}

// selectsProtected reports whether a cutover protects keys that a job's filter does not leave out.
func selectsProtected(j *fsm.Job) bool {
	f := patternsOf(new(specOf(j)))
	return j.Guard != nil && slices.ContainsFunc(j.Guard.Protected, func(s fsm.Span) bool { return !excludes(f, s.Prefix) })
}

// Releases returns the commands that end the protection of a job's destination, apart from the prefixes
// that its filter evidently leaves out.
func Releases(records []*fsm.Destination, spec *fsm.Spec, at fsm.Location) (commands []fsm.ReleaseDestination) {
	f := patternsOf(spec)
	var except fsm.Paths
	for _, pattern := range f.Exclude {
		except = append(except, slices.Concat(at.Path, fsm.LiteralPrefix(pattern)))
	}
	for d := range fsm.Overlapping(records, &at) {
		for i := range d.Writers {
			except = append(except, d.Writers[i].ProtectedPaths(&d.At, &at)...)
		}
	}
	except = slices.DeleteFunc(except, func(path []byte) bool { return !excludes(f, path[len(at.Path):]) })
	for _, prefix := range spec.Filter.Prefixes().OrAll() {
		c := fsm.ReleaseDestination{At: at, Nested: true, Except: except, Selection: spec.Selection()}
		c.At.Path = slices.Concat(at.Path, prefix)
		commands = append(commands, c)
	}
	return commands
}

// excludeFinished advises a migration that covers both earlier waves and other objects to leave those waves
// out, so that no release covers them. It returns false if the rest is known to have conflicts, or if there
// is no such wave.
func (a *advisor) excludeFinished() bool {
	var buckets, paths, names, set []string
	var rest []*fsm.Job
	for _, part := range a.parts {
		spec, bucket := specOf(part), cmp.Or(part.Child, &fsm.Child{}).Bucket.Source
		if part.Guard.ProtectsAll(spec.Filter.Prefixes()...) {
			buckets = append(buckets, bucket)
			continue
		}
		rest = append(rest, part)
		for _, span := range cmp.Or(part.Guard, &fsm.Guard{}).Protected {
			if len(span.Prefix) > 0 && !excludes(patternsOf(&spec), span.Prefix) {
				paths = append(paths, strings.TrimPrefix(bucket+"/", "/")+string(span.Prefix))
			}
		}
	}
	if rest == nil || buckets == nil && paths == nil {
		return false
	}
	if buckets != nil {
		names = append(names, display.Plural(int64(len(buckets)), "bucket", "buckets"))
		set = append(set, "buckets.exclude="+strings.Join(slices.Concat(a.spec.Buckets.Exclude, buckets), ","))
	}
	if paths != nil {
		list, _ := json.Marshal(slices.Concat(a.spec.Filter.ExcludePaths, paths)) // Strings always encode.
		set = append(set, "filter.exclude_paths="+string(list))
	}
	a.add("an earlier cutover has given "+strings.Join(append(names, paths...), " and ")+" to the applications, which may have "+
		"changed objects there; to finish the rest, and leave that part as it is", set...)
	a.parts = rest
	if paths != nil && a.job.Counts.ToDelete > 0 {
		a.add("if the source is complete, and the objects that it lacks should be deleted from the rest")
		a.expectDeletions()
	}
	return paths != nil || !slices.ContainsFunc(rest, func(part *fsm.Job) bool { return part.Counts.Conflicts > 0 })
}
