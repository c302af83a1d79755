package jobstatus

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// Destinations returns the API document of the records. complete is fsm.State.Complete.
func Destinations(records []*fsm.Destination, complete func(fsm.Writer) fsm.Writer) *client.DestinationList {
	list := &client.DestinationList{Destinations: []client.Destination{}}
	for _, d := range records {
		shown := client.Destination{ID: d.ID(), Location: Location(&d.At)}
		since := int64(0)
		for _, w := range d.Writers {
			w = complete(w)
			if !w.Restricts() {
				continue
			}
			since = min(cmp.Or(since, w.Protected), cmp.Or(w.Protected, since))
			writer := client.Writer{
				Job: w.Job, Source: Location(&w.Source), Former: w.Left != 0 && w.Found == nil, Uncounted: w.Brought,
				Differences: w.Found != nil, Moved: w.HoldsMoved(), Attempted: w.Attempted != 0, Only: strings.Join(appendPaths(nil, w.Only), " "),
			}
			if !slices.Contains(shown.Writers, writer) {
				shown.Writers = append(shown.Writers, writer)
			}
			shown.ReleasedJobs = append(shown.ReleasedJobs, w.Exempt...)
			shown.Released, shown.ReleasedMoves = appendPaths(shown.Released, w.Released), appendPaths(shown.ReleasedMoves, w.ReleasedMoves)
		}
		shown.ReleasedJobs = slices.Compact(slices.Sorted(slices.Values(shown.ReleasedJobs)))
		shown.ProtectedSince = TimeOf(since)
		if shown.Writers != nil {
			list.Destinations = append(list.Destinations, shown)
		}
	}
	return list
}

func appendPaths(list []string, paths fsm.Paths) []string {
	for _, path := range paths {
		if text := strings.ToValidUTF8(string(path), "\uFFFD"); !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}

// Release returns the command that releases the record with the given ID, and reports whether there is one.
func Release(records []*fsm.Destination, id string, scope client.ReleaseScope) (c fsm.ReleaseDestination, found bool) {
	i := slices.IndexFunc(records, func(d *fsm.Destination) bool { return d.ID() == id })
	if i < 0 {
		return c, false
	}
	c = fsm.ReleaseDestination{At: records[i].At, Moves: scope.Moved, Nested: scope.Path != "", Job: scope.Job}
	c.At.Path = slices.Concat(c.At.Path, []byte(scope.Path))
	return c, true
}
