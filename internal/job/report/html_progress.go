package report

import (
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// progressChart shows the total size of the objects that had been copied by each point in time.
type progressChart struct {
	Bars        []bar
	From, To    string // labels of the time axis
	Half, Total string // labels of the size axis
	Average     string // size per second over the whole pass
}

// ProgressChart returns the chart of the pass's progress, or nil if no bytes were copied.
//
// The chart is cumulative because a record has only the time at which its copy ended. The bytes of
// one interval may have been sent over many earlier ones, so they do not give a rate.
func (p *pageData) ProgressChart() *progressChart {
	const left, width, top, tall = 80, 720, 10, 120
	var total int64
	for _, a := range p.Sums.Over {
		total += a.Bytes
	}
	elapsed := p.Finished.Sub(p.Started)
	if total <= 0 || elapsed <= 0 {
		return nil
	}
	c := &progressChart{
		From: p.Started.UTC().Format("01-02 15:04:05 MST"), To: p.Finished.UTC().Format("01-02 15:04:05 MST"),
		Half: display.Bytes(total / 2), Total: display.Bytes(total),
		Average: display.Bytes(int64(float64(total) / elapsed.Seconds())),
	}
	step, interval := int64(width/len(p.Sums.Over)), elapsed/time.Duration(len(p.Sums.Over))
	var done Amount
	for i, a := range p.Sums.Over {
		done = Amount{done.Objects + a.Objects, done.Bytes + a.Bytes}
		height := int64(float64(done.Bytes) / float64(total) * tall)
		end := p.Started.Add(time.Duration(i+1) * interval).UTC().Format(time.TimeOnly)
		c.Bars = append(c.Bars, bar{
			Value: fmt.Sprintf("by %s: %s, %s", end, display.Plural(done.Objects, "object", "objects"), display.Bytes(done.Bytes)),
			X:     left + int64(i)*step, Y: top + tall - height, Width: step - 2, Tall: height,
		})
	}
	return c
}
