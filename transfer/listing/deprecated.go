package listing

// SplitKeys returns up to n keys that divide the rest of the source evenly. Until the source
// listing has been read to its end, it returns no keys and false.
//
// Deprecated: Copy tasks divide their keys by work instead.
func (j *Joiner) SplitKeys(n int) (keys []string, all bool) {
	page := j.Src.Page
	if !j.Src.Ended {
		return nil, false
	}
	n = min(n, len(page)-1)
	for i := 1; i <= n; i++ {
		keys = append(keys, page[(len(page)*i+n)/(n+1)-1].Key)
	}
	return keys, true
}
