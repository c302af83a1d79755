package term

import (
	"errors"
	"strings"

	"github.com/spf13/pflag"
)

// Filled is the value of a flag that cannot be empty: an unset variable of a script would leave out nothing, in silence.
func Filled(to *string) pflag.Value { return &filled{to} }

type filled struct{ to *string }

// String implements pflag.Value.
func (v *filled) String() string {
	if v.to == nil {
		return ""
	}
	return *v.to
}

// Set implements pflag.Value.
func (v *filled) Set(text string) error {
	if strings.TrimSpace(text) == "" {
		return errors.New("it is empty (is a variable not set?)")
	}
	*v.to = text
	return nil
}

// Type implements pflag.Value.
func (v *filled) Type() string { return "string" }
