package browse

import (
	"context"
	"path"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/suggest"
)

// Limits on the search for a similar name, which only serves a hint.
const (
	nearestTimeout = 3 * time.Second
	maxLevels      = 4 // the number of path elements, from the last, that may be mistyped
	maxTypos       = 2
)

// Nearest returns an existing path in the bucket of side that differs from the side's own by a typo, or "".
// If a directory in the middle is mistyped, the result ends with that directory.
func Nearest(ctx context.Context, env *job.Env, side *job.Side) string {
	if side.At.Bucket == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, nearestTimeout)
	defer cancel()
	parent := *side
	for level := 0; level < maxLevels && parent.At.Path != ""; level++ {
		var name string
		parent.At.Path, name = path.Split(strings.TrimSuffix(parent.At.Path, "/"))
		entries, err := neighbors(ctx, env, &parent, name)
		if err != nil {
			return ""
		}
		if len(entries) == 0 {
			continue
		}
		if found := correctionOf(name, entries); found != "" {
			return parent.At.Path + found
		}
		break
	}
	return ""
}

// neighbors returns the first entries of a directory. Of a large one, it also returns those that share the
// first letter of name, half of it, or nearly all of it.
func neighbors(ctx context.Context, env *job.Env, dir *job.Side, name string) (entries []Entry, err error) {
	letters, next := []rune(name), ""
	for _, shared := range []int{0, min(1, len(letters)), len(letters) / 2, max(len(letters)-maxTypos, 0)} {
		page, err := readKeys(ctx, env, dir, max(next, string(letters[:shared])))
		if err != nil {
			return nil, err
		}
		entries, next = append(entries, page.Entries...), page.Next
		if next == "" {
			break
		}
	}
	return entries, nil
}

// correctionOf returns the entry that name is most likely a typo of. It returns "" if none is close, or if
// name itself exists.
func correctionOf(name string, entries []Entry) (best string) {
	least := min(maxTypos, len(name)/3) + 1
	for _, e := range entries {
		other := strings.TrimSuffix(e.Name, "/")
		if other == name {
			return ""
		}
		if d := suggest.Distance(strings.ToLower(name), strings.ToLower(other)); d < least {
			best, least = e.Name, d
		}
	}
	return best
}

// Source returns the side that the location was opened from.
func (l *Location) Source() *job.Side { return l.source }
