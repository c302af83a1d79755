package conf

// SetFilesFrom sets filter.keys_from on behalf of --files-from. keys is the list's text if the flag has
// already read it, and otherwise nil.
func (j *Job) SetFilesFrom(name string, keys []byte) error {
	j.List, j.Filter.Keys = "", keys
	return j.SetFlag("files-from", "filter.keys_from", name)
}

// HasFilesFrom reports whether the job's key list comes from --files-from.
func (j *Job) HasFilesFrom() bool { return j.written["filter.keys_from"].origin == "flag --files-from" }
