package transfer

import "github.com/bucketbrigade/brigade/transfer/listformat"

// lineCounts returns what one line of the list adds to the line counts. The caller adds a line that
// names an object to Listed.
func (l *KeyList) lineCounts(text string) Counts {
	c := Counts{Lines: 1}
	switch listformat.KindOf(text, l.URLs) {
	case listformat.Blank:
		c.Blanks = 1
	case listformat.Comment:
		c.Comments = 1
	case listformat.Header:
		c.Headers = 1
	case listformat.Continued:
		c.Continued = 1
	}
	return c
}
