package conf

import "strings"

// NoKeys is the value of Filter.Keys for a list without names, which selects no object. It is a blank
// line, because nil stands for a list that has not been read.
const NoKeys = "\n"

// SelectsNoKeys reports whether a flag has read the job's key list, and found no names in it.
func (j *Job) SelectsNoKeys() bool { return string(j.Filter.Keys) == NoKeys }

// KeysRequiredKey is the job key that decides whether a listed object that the source lacks fails a pass.
const KeysRequiredKey = "filter.keys_required"

// RequiresKeys returns filter.keys_required, which is true by default for a URL list.
func (j *Job) RequiresKeys() bool {
	if j.Written(KeysRequiredKey) {
		return j.Filter.KeysRequired
	}
	return j.Filter.KeysRequired || IsURLList(j.Source.URL) && !j.Filter.KeysWereOptional
}

// KeepAcceptingDeadLinks makes j accept dead links if the stored job that it replaces does, unless j
// sets filter.keys_required. The arguments are the keys of that job.
func (j *Job) KeepAcceptingDeadLinks(source string, keysRequired bool) {
	j.Filter.KeysWereOptional = IsURLList(source) && !keysRequired
}

// IsURLList reports whether the URL of a source is that of a URL list.
func IsURLList(url string) bool { return strings.HasPrefix(url, "urllist:") }

// AcceptDeadLinks makes a converted URL list accept dead links. from names the key with the list.
func (r *ForeignReader) AcceptDeadLinks(from string) {
	r.Give(KeysRequiredKey, "false", "URLs that return 404 or 410 are listed, but do not fail the job", from)
}
