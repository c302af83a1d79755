package fsm

// baselinesLevel is the feature level of Bucket.Baselines.
const baselinesLevel = 6

// SettingBaseline holds the digests of one setting on both sides of a migration, as they were when
// applications switched. Going back compares them with the present values. "" means that it was not set.
type SettingBaseline struct {
	Name        string `json:"name,omitempty" level:"6"`
	Source      string `json:"source,omitempty" level:"6"`
	Destination string `json:"destination,omitempty" level:"6"`
	// Installed is set if Brigade wrote the destination's value, and read it back.
	Installed bool `json:"installed,omitempty" level:"6"`
}

// clipBaselines returns a copy of baselines that is within the limits of the state.
func clipBaselines(baselines []SettingBaseline) (clipped []SettingBaseline) {
	for _, v := range baselines[:min(len(baselines), maxBucketSettings)] {
		v.Name, v.Source, v.Destination = truncate(v.Name), truncate(v.Source), truncate(v.Destination)
		clipped = append(clipped, v)
	}
	return clipped
}
