package store

import (
	"errors"
	"fmt"
)

// The URL options that are also fields of a remote.
const (
	FieldEndpoint = optionEndpoint
	FieldRegion   = "region"
)

// fieldError is an error in one setting of a location or a connection.
type fieldError struct {
	error
	field string
}

// Invalidf returns an error that concerns one setting. field is the name of a URL option, or of a
// field in the JSON of a remote. A form shows the error next to that field.
func Invalidf(field, format string, args ...any) error {
	return fieldError{fmt.Errorf(format, args...), field}
}

// Field returns the name of the setting.
func (e fieldError) Field() string { return e.field }

// Unwrap returns the error without its field.
func (e fieldError) Unwrap() error { return e.error }

// FieldOf returns the setting that err concerns, or "" if it names none.
func FieldOf(err error) string {
	invalid, _ := errors.AsType[fieldError](err)
	return invalid.field
}
