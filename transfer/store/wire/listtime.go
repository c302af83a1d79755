package wire

import "time"

// parseUsualTime is a fast path for times of the form 2006-01-02T15:04:05.000Z, which S3 listings
// use. If ok is false, the caller must use time.Parse.
func parseUsualTime(s string) (t time.Time, ok bool) {
	if len(s) != len("2006-01-02T15:04:05.000Z") ||
		[...]byte{s[4], s[7], s[10], s[13], s[16], s[19], s[23]} != [...]byte{'-', '-', 'T', ':', ':', '.', 'Z'} {
		return time.Time{}, false
	}
	var largest byte
	digit := func(i int) int {
		d := s[i] - '0' // above 9 for any other character
		largest = max(largest, d)
		return int(d)
	}
	pair := func(i int) int { return 10*digit(i) + digit(i+1) }
	year, month, day := 100*pair(0)+pair(2), pair(5), pair(8)
	hour, minute, second, milli := pair(11), pair(14), pair(17), 10*pair(20)+digit(22)
	if largest > 9 || month < 1 || month > 12 || day < 1 || hour > 23 || minute > 59 || second > 59 {
		return time.Time{}, false
	}
	t = time.Date(year, time.Month(month), day, hour, minute, second, milli*1e6, time.UTC)
	return t, day <= 28 || t.Day() == day // time.Date carries excess days into the next month
}
