package fsm

// conditionsLevel is the feature level of Bucket.Conditions.
const conditionsLevel = 6

// Conditions holds what a probe has found out about the conditional writes of a destination. Each fact is
// FactSet if the server enforces the condition, FactUnsupported if it ignores or rejects it, FactUnknown
// if it could not be tested, and FactNotRead if there was no need to.
type Conditions struct {
	Create  Fact `json:"create,omitempty" level:"6"`  // If-None-Match: *
	Replace Fact `json:"replace,omitempty" level:"6"` // If-Match
}

// Conclusive reports whether a probe has run, and has a result for each condition.
func (c Conditions) Conclusive() bool {
	return c != Conditions{} && c.Create != FactUnknown && c.Replace != FactUnknown
}
