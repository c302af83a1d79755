{{- $workers := .Values.workers | default dict }}
{{- $name := print (include "brigade.name" .) "-worker" -}}
# Temporary workers. Their app label keeps them out of the nodes' Services and disruption budget.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels:
    {{- include "brigade.labels" . | nindent 4 }}
spec:
  {{- if not $workers.autoscaled }}
  replicas: {{ $workers.replicas | default 0 }}
  {{- end }}
  selector:
    matchLabels:
      app: {{ $name }}
  template:
    metadata:
      labels:
        app: {{ $name }}
        app.kubernetes.io/name: brigade
        app.kubernetes.io/instance: {{ .Release.Name | quote }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- $evictable := dict "cluster-autoscaler.kubernetes.io/safe-to-evict" "true" }}
      annotations:
        {{- toYaml (merge (dict) (.Values.podAnnotations | default dict) $evictable) | nindent 8 }}
    spec:
      terminationGracePeriodSeconds: 30
      {{- include "brigade.podAccess" . }}
      {{- range $key := list "nodeSelector" "tolerations" "affinity" }}
      {{- with get $workers $key }}
      {{ $key }}:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      containers:
        {{- include "brigade.command" . }}
            - --worker
            {{- include "brigade.options" . }}
            {{- range $workers.extraArgs }}
            - {{ quote . }}
            {{- end }}
          {{- include "brigade.ports" . }}
          {{- with .Values.env }}
          env:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          resources:
            {{- toYaml ($workers.resources | default .Values.resources) | nindent 12 }}
          {{- include "brigade.runtime" . }}
        - name: data
          emptyDir: {}
