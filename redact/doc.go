// Package redact removes secrets from text written by others. Servers echo tokens and signatures in their errors, which anyone
// who can see the job may read. An echo may be in base64, or escaped for JSON, XML or URLs, even twice.
package redact
