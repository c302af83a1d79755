// Package jobstatus turns a stored job into its API document, and that document into the Summary and
// the exit code that every command, page and email uses.
package jobstatus
