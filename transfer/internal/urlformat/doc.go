// Package urlformat reads lists of URLs in the forms that people have them: one URL per line as for
// wget, Brigade's tab-separated columns, aria2's input files, Google's TsvHttpData, and tables with
// or without a header.
//
// The form is chosen once, from a sample at the start of the list (detect.go). Every line then
// becomes exactly one [Row], so that numbers and counts refer to the user's lines. A line that cannot
// be used becomes a row with a problem. The whole list is refused only if its form is ambiguous.
//
// The result depends only on the text and the options, because every node reads a list at a URL for
// itself. No problem or warning quotes a URL, which may be signed.
package urlformat
