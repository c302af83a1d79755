package store

// Listed holds further properties that a listing showed for an object. Entries may share one, so it
// must not be modified. A nil *Listed shows nothing.
type Listed struct {
	// Shown holds FeatureTags if Tags is known, and FeatureRetention if Lock is. An empty value then
	// means that the object has none.
	Shown Features
	Tags  map[string]string
	Lock  VersionLock
	// NoCacheControl is set if the object is known to be stored without that header.
	NoCacheControl bool
}

// Shows reports whether the listing showed a property, which is FeatureTags or FeatureRetention.
func (l *Listed) Shows(property Features) bool { return l != nil && l.Shown&property != 0 }
