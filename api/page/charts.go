package page

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/tally"
)

// bar is a stacked bar, 100 units wide.
type bar []barPart

type barPart struct {
	Name  string // also selects the CSS class
	Word  string // display label
	Count int64
	X, W  float64
}

// meter returns a bar that is filled to done out of total.
func meter(done, total int64) bar {
	return bar{{Name: "meter", W: min(100, 100*float64(max(done, 0))/float64(max(total, 1)))}}
}

// outcomes returns a bar of the job's objects by outcome. The unfilled part represents unprocessed
// objects.
func outcomes(j *client.Job) (parts bar) {
	total, at := float64(max(j.Objects.Listed, j.Objects.Found, 1)), 0.0
	for _, o := range jobstatus.Summarize(j).Outcomes.NonZero() {
		part := barPart{Name: string(o.Kind), Word: string(o.Kind), Count: o.Objects, X: at, W: 100 * float64(o.Objects) / total}
		switch {
		case o.Kind == tally.Filtered && j.Objects.Conflicts > 0: // The API does not count them apart.
			part.Word = "kept as a conflict, or filtered"
		case o.Kind == tally.Vanished && o.Objects == j.Objects.DeadLinks:
			part.Word = "dead links"
		case o.Kind == tally.Matching, o.Kind == tally.Listed:
			part.Name = string(tally.Skipped)
		case o.Kind.IsFailure():
			part.Name = string(tally.Failed)
		}
		parts, at = append(parts, part), at+part.W
	}
	return parts
}

// Dimensions of the key space map, in cells.
const (
	mapColumns = 64
	mapRows    = 4
)

// keyMap shows a job's key space as a grid of cells, in key order.
type keyMap struct {
	Parts   []mapPart // one for each combination of state and node
	Columns int
	Rows    int
}

// mapPart is a set of cells with the same style, drawn as one SVG path.
type mapPart struct {
	State, Node string
	Name        string // display label of the state
	Look        string
	Path        string
	Ranges      int
}

// drawKeys returns the key space map, or nil if every range is settled. A listed range is sized by
// its remaining objects. Settled ranges share their total evenly, because their individual sizes
// are not recorded. Each unsettled range gets at least one cell if there are enough.
func drawKeys(d *client.KeySpace, j *client.Job, names func(id string) string) *keyMap {
	if !slices.ContainsFunc(d.Ranges, func(r client.KeyRange) bool { return r.State != client.RangeSettled }) {
		return nil // nothing to show
	}
	weights := rangeWeights(d, j)
	total := 0.0
	for _, w := range weights {
		total += w
	}
	const cells = mapColumns * mapRows
	owner := make([]int, cells) // index of the range shown in each cell
	for i := range owner {
		owner[i] = -1
	}
	at := 0.0
	for i, w := range weights {
		first := min(cells-1, int(at/total*cells))
		at += w
		last := min(cells, max(first+1, int(at/total*cells+0.5)))
		for cell := first; cell < last; cell++ {
			if owner[cell] < 0 || urgency(d.Ranges[i].State) > urgency(d.Ranges[owner[cell]].State) {
				owner[cell] = i
			}
		}
	}
	return paint(d, owner, names)
}

// rangeStateLabel returns the display label for a range's state.
func rangeStateLabel(state string) string {
	return map[string]string{
		client.RangeSettled: "processed", client.RangeWorking: "in progress", client.RangeWaiting: "waiting", client.RangeListing: "not listed yet", client.RangeFailed: "abandoned",
	}[state]
}

func urgency(state string) int {
	return slices.Index([]string{client.RangeSettled, client.RangeWaiting, client.RangeListing, client.RangeWorking, client.RangeFailed}, state)
}

// rangeWeights returns the relative size of each range on the map.
func rangeWeights(d *client.KeySpace, j *client.Job) []float64 {
	counts := map[string]int{}
	for _, r := range d.Ranges {
		counts[r.State]++
	}
	total := float64(max(j.Objects.Listed, j.Objects.Found, 1))
	weights := make([]float64, len(d.Ranges))
	for i, r := range d.Ranges {
		switch r.State {
		case client.RangeSettled:
			weights[i] = float64(j.Objects.Found) / float64(counts[r.State])
		case client.RangeListing:
			weights[i] = total / 4 / float64(counts[r.State]) // the real size is not known yet
		default:
			weights[i] = float64(r.Objects)
		}
		weights[i] = max(weights[i], total/1e6)
	}
	return weights
}

// cellShape returns the SVG path of a cell, relative to its corner. A range that a node is working on is
// round, so that color is not the only difference.
func cellShape(state string) string {
	if state == client.RangeWorking {
		return "m.03 .4a.4 .4 0 0 0 .8 0a.4 .4 0 0 0 -.8 0z"
	}
	return "h.86v.8h-.86z"
}

// paint converts the cells to SVG paths.
func paint(d *client.KeySpace, owner []int, names func(id string) string) *keyMap {
	m := &keyMap{Columns: mapColumns, Rows: mapRows}
	paths := map[[2]string]*strings.Builder{}
	ranges, nodes := map[[2]string]int{}, []string(nil)
	for _, r := range d.Ranges {
		ranges[[2]string{r.State, r.Node}]++
		if r.Node != "" && !slices.Contains(nodes, r.Node) {
			nodes = append(nodes, r.Node)
		}
	}
	slices.Sort(nodes)
	for cell, i := range owner {
		if i < 0 {
			continue
		}
		key := [2]string{d.Ranges[i].State, d.Ranges[i].Node}
		if paths[key] == nil {
			paths[key] = &strings.Builder{}
		}
		fmt.Fprintf(paths[key], "M%d %d%s", cell%mapColumns, cell/mapColumns, cellShape(key[0]))
	}
	for key, path := range paths {
		part := mapPart{State: key[0], Name: rangeStateLabel(key[0]), Look: "map-" + key[0], Path: path.String(), Ranges: ranges[key]}
		if key[1] != "" {
			part.Node = names(key[1])
			part.Look = fmt.Sprintf("map-node%d", slices.Index(nodes, key[1])%6)
		}
		m.Parts = append(m.Parts, part)
	}
	slices.SortFunc(m.Parts, func(a, b mapPart) int {
		if a.State != b.State {
			return urgency(a.State) - urgency(b.State)
		}
		return strings.Compare(a.Node, b.Node)
	})
	return m
}
