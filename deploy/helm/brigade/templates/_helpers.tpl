{{/*
The name of the StatefulSet, and the prefix of all other names. Kubernetes adds 11 characters to it
in a label value, which may have 63.
*/}}
{{- define "brigade.name" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-brigade") (contains "brigade" .Release.Name) -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" $name) -}}
{{- fail (printf "invalid name %s: choose a release name that starts with a letter, has no dots and has at most 44 characters" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{/* A StatefulSet's selector cannot change, so this stays the selector of the first manifest. */}}
{{- define "brigade.selector" -}}
app: {{ include "brigade.name" . }}
{{- end -}}

{{- define "brigade.labels" -}}
{{ include "brigade.selector" . }}
app.kubernetes.io/name: brigade
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "brigade.keySecret" -}}
{{ .Values.clusterKey.existingSecret | default (print (include "brigade.name" .) "-key") }}
{{- end -}}
