package conf

// NoKeys is the value of Filter.Keys for a list without names, which selects no object. It is a blank
// line, because nil stands for a list that has not been read.
const NoKeys = "\n"

// SelectsNoKeys reports whether a flag has read the job's key list, and found no names in it.
func (j *Job) SelectsNoKeys() bool { return string(j.Filter.Keys) == NoKeys }
