// Package render formats statuses, reports, plans and tables as text. It is shared by the local
// commands and `brigade ctl`.
package render

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// BottleneckText describes a bottleneck as a noun phrase.
func BottleneckText(b *client.Bottleneck) string {
	text := b.Cause // fallback for a cause reported by a newer node
	switch b.Cause {
	case request.BySource, request.ByDestination:
		if text = "the " + b.Cause + " or the network path to it"; b.Throttled {
			text = "the " + b.Cause + ", which is throttling requests"
		}
	case request.ByBothSides:
		if text = "both the source and the destination"; b.Throttled {
			text = "the store that is both source and destination, which is throttling requests"
		}
	case request.ByDisk:
		text = "the " + b.Side + " disk"
	case request.ByNetwork:
		text = "the network (an interface is saturated)"
	case request.ByCPU:
		text = "the CPU"
	case request.ByLimit:
		whose := map[string]string{"job": "the job", "cluster": "the cluster", "nodes": "each node"}
		kind := strings.Replace(b.Limit, "requests", "request rate", 1)
		text = "the " + kind + " limit of " + cmp.Or(whose[b.LimitOf], b.LimitOf)
	}
	switch {
	case b.Cause == request.ByNode:
		text = "node " + b.Node + ", which is much slower than the others"
	case b.Cause == request.ByObject:
		text = "node " + b.Node + "; the others are idle because they cannot share its last objects"
	case b.Cause == request.ByChecksum:
		text = "node " + b.Node + "; the others are idle because it must compute the checksum of a whole object in order"
	case b.Node != "":
		text += "; node " + b.Node + " is much slower than the others"
	}
	if b.Capped {
		text += "; the --concurrency limit has been reached"
	}
	return display.Printable(text)
}

// ClocksText describes the clock offsets of the stores. It returns "" if c is nil.
func ClocksText(c *client.Clocks) string {
	if c == nil {
		return ""
	}
	var off []string
	for _, side := range []struct {
		name    string
		seconds int64
	}{{"source", c.SourceSeconds}, {"destination", c.DestinationSeconds}} {
		ahead := time.Duration(side.seconds) * time.Second
		switch {
		case ahead > 0:
			off = append(off, fmt.Sprintf("the %s is %v ahead", side.name, ahead))
		case ahead < 0:
			off = append(off, fmt.Sprintf("the %s is %v behind", side.name, -ahead))
		}
	}
	return strings.Join(off, ", ") + "; time comparisons are adjusted for this"
}

// maxFailingNodes is the maximum number of nodes that FailingText names.
const maxFailingNodes = 5

// FailingText describes failures in one line, such as "the last 12 objects failed at the destination
// on n2: put "a": access denied". It names the nodes only if withNodes is set.
func FailingText(all []client.Failing, withNodes bool) string {
	texts := make([]string, len(all))
	for i, f := range all {
		objects := "object"
		if f.Objects != 1 {
			objects = display.Plural(f.Objects, "object", "objects")
		}
		texts[i] = fmt.Sprintf("the last %s failed at the %s", objects, f.Side)
		if withNodes {
			texts[i] += " on " + strings.Join(f.Names[:min(len(f.Names), maxFailingNodes)], ", ")
			if more := len(f.Names) - maxFailingNodes; more > 0 {
				texts[i] += fmt.Sprintf(" and %d more", more)
			}
		}
		texts[i] += ": " + f.Reason
	}
	return display.Printable(strings.Join(texts, "; "))
}

// BriefFailingText is a shorter FailingText for narrow terminals. It omits the operation and the
// key, which would push the cause off the line.
func BriefFailingText(f client.Failing) string {
	cause := f.Reason
	if _, rest, ok := strings.Cut(cause, `": `); ok {
		cause = rest
	}
	return display.Printable(f.Side + ": " + cause)
}

// ListLinesText formats the line counts of a list for reports.
func ListLinesText(l *client.ListLines) string {
	text := fmt.Sprintf("%s: %s, %s, %s, %s", display.Plural(l.Lines, "line", "lines"), display.Plural(l.Keys, "key", "keys"),
		display.Plural(l.Comments, "comment", "comments"), display.Plural(l.Blanks, "blank", "blanks"),
		display.Plural(l.Headers, "header", "headers"))
	if l.Continued > 0 {
		text += ", " + display.Plural(l.Continued, "line that continues", "lines that continue") + " an earlier one"
	}
	return text
}

// StateText formats a job's state and reason. It does not repeat the state if the reason already
// starts with it, as in "paused by an operator".
func StateText(state fsm.JobState, reason string) string {
	switch {
	case reason == "":
		return string(state)
	case strings.HasPrefix(reason, string(state)+" "):
		return display.Printable(reason)
	}
	return string(state) + ": " + display.Printable(reason)
}

// StateSentence is like StateText, but returns a predicate such as "is paused by an operator" or
// "has succeeded".
func StateSentence(state fsm.JobState, reason string) string {
	if state == fsm.Succeeded || state == fsm.Failed {
		return "has " + StateText(state, reason)
	}
	return "is " + StateText(state, reason)
}

// LimitText formats a bandwidth limit in the units that the user probably wrote. It picks binary or
// decimal units, whichever is exact to two decimal places.
func LimitText(n int64) string {
	for _, units := range []struct {
		base  int64
		names []string
	}{{1024, []string{"B", "KiB", "MiB", "GiB", "TiB"}}, {1000, []string{"B", "kB", "MB", "GB", "TB"}}} {
		unit, i := int64(1), 0
		for ; n/unit >= units.base && i < len(units.names)-1; i++ {
			unit *= units.base
		}
		if n%unit*100%unit == 0 {
			return strconv.FormatFloat(float64(n)/float64(unit), 'f', -1, 64) + " " + units.names[i] + "/s"
		}
	}
	return display.Bytes(n) + "/s"
}

// TotalText formats the total size of a pass, with "about" if it is an estimate.
func TotalText(bytes int64, guessed bool) string {
	if guessed {
		return "about " + display.Bytes(bytes)
	}
	return display.Bytes(bytes)
}

// SpeedText formats the upload rate in bytes per second. It shows the read rate instead if one is
// reported, which happens when the job reads data but sends almost none.
func SpeedText(sent, read float64) string {
	if read >= 1 {
		return display.Bytes(int64(read)) + "/s read"
	}
	return display.Bytes(int64(sent)) + "/s"
}
