// Package listformat reads lists of keys in the formats that users commonly have:
// spreadsheet exports, compressed files, UTF-16, tables and bucket inventories. Unambiguous input
// is converted to Brigade's list format. Input that merely resembles another format is rejected,
// because each line would be read as a key that does not exist.
//
// Conversion never drops or merges lines. Each line of the file either becomes one line of the
// list, which KindOf classifies, or causes an error that gives its line number.
//
// A list whose first line is "# keys" is read verbatim.
//
// Lists of URLs share only the decoding and the kinds of lines. Package urlformat reads them.
package listformat
