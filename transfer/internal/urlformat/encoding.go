package urlformat

import "unicode/utf8"

// encodingEvidence distinguishes a UTF-8 list with a few damaged lines from a list in another encoding. It
// counts only the cells that are used.
type encodingEvidence struct {
	lines        int64
	valid        int64 // lines of valid UTF-8 that are not ASCII
	invalid      int64
	firstInvalid int64 // the number of the first invalid line
}

// note counts a line, and reports whether its cells are valid UTF-8.
func (v *encodingEvidence) note(number int64, cells ...string) bool {
	v.lines++
	ascii := true
	for _, cell := range cells {
		if !utf8.ValidString(cell) {
			v.invalid++
			if v.invalid == 1 {
				v.firstInvalid = number
			}
			return false
		}
		ascii = ascii && utf8.RuneCountInString(cell) == len(cell)
	}
	if !ascii {
		v.valid++
	}
	return true
}

// isForeign reports whether the list appears to be in another encoding.
func (v *encodingEvidence) isForeign() bool {
	const rare = 20 // "rare" means fewer than one line in 20
	switch {
	case v.invalid == 0, v.invalid < v.valid:
		return false
	case v.valid > 0: // Those lines may be valid by chance, and would get wrong names.
		return true
	case v.invalid == 1:
		return v.lines <= 2
	}
	return v.invalid*rare >= v.lines // All other lines are ASCII, and mean the same in any encoding.
}
