package settings

// fieldError is an error that the user corrects by changing one setting.
type fieldError struct {
	setting string
	error
}

// Field returns the name of the setting.
func (e fieldError) Field() string { return e.setting }

// Unwrap returns the underlying error.
func (e fieldError) Unwrap() error { return e.error }
