package catalog

// EnglishIn lets the external tests use englishIn.
var EnglishIn = englishIn
