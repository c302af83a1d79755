{{- if .Values.disruptionBudget }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "brigade.name" . }}
  labels:
    {{- include "brigade.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1 # A drain evicts one pod at a time, so the others keep the quorum.
  selector:
    matchLabels:
      {{- include "brigade.selector" . | nindent 6 }}
{{- end }}
