// Package export writes a job's results in the file formats of ossimport and osstransfer, for
// scripts that still read them. It also keeps the failure lists that the replacements for their
// scripts write without an export.
package export
