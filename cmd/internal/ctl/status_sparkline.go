package ctl

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/render"
)

const sparkColumns = render.TableWidth - 11 // the width that remains next to the row labels

// The characters of a sparkline, from lowest to highest.
const (
	sparkBlocks = "▁▂▃▄▅▆▇█"
	sparkPlain  = "_.:-=+*#" // for locales without Unicode support
)

// sparkLevels returns the sparkline characters that the locale can display.
func (a *app) sparkLevels() []rune {
	if a.utf8Locale() {
		return []rune(sparkBlocks)
	}
	return []rune(sparkPlain)
}

// utf8Locale reports whether the locale uses UTF-8. As POSIX specifies, the first locale variable
// that is set decides.
func (a *app) utf8Locale() bool {
	if a.Getenv("TERM") == "dumb" {
		return false
	}
	for _, name := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if v := a.Getenv(name); v != "" {
			v = strings.ToLower(v)
			return strings.Contains(v, "utf-8") || strings.Contains(v, "utf8")
		}
	}
	return runtime.GOOS == "windows" || runtime.GOOS == "darwin"
}

// sparkline draws values on a scale from 0 to their maximum.
func sparkline(values []float64, levels []rune) string {
	top := 0.0
	for _, v := range values {
		top = max(top, v)
	}
	line := make([]rune, len(values))
	for i, v := range values {
		level := 0
		if top > 0 && v > 0 {
			level = int(v/top*float64(len(levels)-1) + 0.5)
		}
		line[i] = levels[min(level, len(levels)-1)]
	}
	return string(line)
}

// columns averages a job's rates into at most maxColumns columns, and returns them along with the
// duration of one column. The last column may cover fewer steps. A final step that is less than
// half complete is omitted as unreliable.
func columns(d *client.JobRates, maxColumns int) (bytes []float64, each time.Duration) {
	points := d.Rates
	step := time.Duration(d.StepSeconds) * time.Second
	if last := len(points) - 1; last > 0 && points[last].Seconds < step.Seconds()/2 {
		points = points[:last]
	}
	per := max(1, (len(points)+maxColumns-1)/maxColumns)
	for len(points) > 0 {
		n := min(per, len(points))
		sum, seconds := 0.0, 0.0
		for _, p := range points[:n] {
			sum += p.BytesPerSecond * p.Seconds
			seconds += p.Seconds
		}
		bytes = append(bytes, sum/max(1, seconds))
		points = points[n:]
	}
	return bytes, step * time.Duration(per)
}

// historyText returns lines that chart a job's throughput and fit the terminal. It returns nil if
// there is not enough data yet.
func historyText(d *client.JobRates, levels []rune) (lines []string) {
	bytes, each := columns(d, sparkColumns)
	if len(bytes) < 2 {
		return nil
	}
	lowest, highest := slices.Min(bytes), slices.Max(bytes)
	if highest == 0 {
		return nil // the job has not transferred anything
	}
	lines = []string{sparkline(bytes, levels), fmt.Sprintf("min %s/s, max %s/s, last %s/s; %s per column",
		display.Bytes(int64(lowest)), display.Bytes(int64(highest)), display.Bytes(int64(bytes[len(bytes)-1])), shortTime(each))}
	if len(d.Missing) > 0 {
		names := make([]string, 0, len(d.Missing))
		for _, m := range d.Missing {
			names = append(names, display.Printable(cmp.Or(m.Name, display.ShortID(m.ID)))+" ("+display.Printable(m.State)+")")
		}
		const shown = 3
		text := strings.Join(names[:min(shown, len(names))], ", ")
		if len(names) > shown {
			text += fmt.Sprintf(" and %d more", len(names)-shown)
		}
		lines = append(lines, "excludes "+text)
	}
	return lines
}
