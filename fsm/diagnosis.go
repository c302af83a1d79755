package fsm

import "slices"

// DiagnosisLevel is the feature level from which the state stores codes beside the reasons that nodes
// report: a job's Diagnosis, and BucketSetting.Codes.
const DiagnosisLevel = 5

// maxAdvice is the maximum length of Diagnosis.Advice.
const maxAdvice = 10

// Diagnosis holds the facts of the error that keeps a job from starting a pass, so that no code has to
// parse the job's reason. Apply does not interpret it. It is immutable.
type Diagnosis struct {
	Codes string `json:"codes,omitempty" level:"5"` // codes of package reasoncode, separated by spaces
	Side  string `json:"side,omitempty" level:"5"`  // source or destination
	// Advice holds the job keys that the reason offers as a remedy, as KEY=VALUE.
	Advice []string `json:"advice,omitempty" level:"5"`
}

// At returns d if the given feature level can store it, and otherwise nil.
func (d *Diagnosis) At(level int) *Diagnosis {
	if level < DiagnosisLevel {
		return nil
	}
	return d
}

// clipped returns d, which may be nil, within the limits of the state.
func (d *Diagnosis) clipped() *Diagnosis {
	if d == nil {
		return nil
	}
	return &Diagnosis{Codes: truncate(d.Codes), Side: truncate(d.Side), Advice: clipNames(d.Advice, maxAdvice)}
}

// dropStaleDiagnosis removes the diagnosis of a reason that a command has replaced or cleared. old is
// nil for a new job.
func dropStaleDiagnosis(old, job *Job) {
	if old != nil && job.Reason != old.Reason && job.Diagnosis == old.Diagnosis {
		job.Diagnosis = nil
	}
}

// At returns b without the codes of its settings if the given feature level cannot store them.
func (b Bucket) At(level int) Bucket {
	if level < conditionsLevel {
		b.Conditions = Conditions{}
	}
	if level < baselinesLevel {
		b.Baselines = nil
	}
	if level >= DiagnosisLevel {
		return b
	}
	b.Settings = slices.Clone(b.Settings)
	for i := range b.Settings {
		b.Settings[i].Codes = ""
	}
	return b
}
