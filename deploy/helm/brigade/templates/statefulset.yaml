{{- $name := include "brigade.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "brigade.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel # No pod is ready until a quorum of pods is running.
  selector:
    matchLabels:
      {{- include "brigade.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "brigade.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: {{ add .Values.stopTimeoutSeconds 20 }}
      automountServiceAccountToken: false
      enableServiceLinks: false # Their variables would start with BRIGADE_, as the node's options do.
      {{- $user := .Values.podSecurityContext | default dict }}
      {{- if and $user.runAsUser (not (hasKey $user "fsGroup")) }}
      {{- fail "a user other than root cannot read the cluster key without podSecurityContext.fsGroup" }}
      {{- end }}
      {{- with omit $user "runAsUser" "runAsGroup" }}
      securityContext:
        fsGroupChangePolicy: OnRootMismatch
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "brigade.selector" . | nindent 20 }}
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    {{- include "brigade.selector" . | nindent 20 }}
        {{- end }}
      containers:
        - name: brigade
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - node
            - start
            - --data=/data/node
            - --cluster-key-file=/etc/brigade/cluster.key
            - --join={{ $name }}-0.{{ $name }},{{ $name }}-1.{{ $name }},{{ $name }}-2.{{ $name }}
            - --http=0.0.0.0:7460
            - --stop-timeout={{ .Values.stopTimeoutSeconds }}s
            {{- if .Values.metrics.open }}
            - --metrics-open
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          ports:
            - {name: api, containerPort: 7460}
            - {name: peer, containerPort: 7461}
            - {name: gossip, containerPort: 7462}
          envFrom:
            - configMapRef: {name: {{ $name }}-bootstrap}
          {{- with .Values.env }}
          env:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          readinessProbe:
            httpGet: {path: /readyz, port: 7460, scheme: HTTPS}
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: 7460, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 10
          securityContext:
            runAsUser: {{ int64 $user.runAsUser }}
            runAsGroup: {{ int64 $user.runAsGroup }}
            {{- if $user.runAsUser }}
            runAsNonRoot: true
            {{- end }}
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: key, mountPath: /etc/brigade, readOnly: true}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: key
          secret:
            secretName: {{ include "brigade.keySecret" . | quote }}
            defaultMode: 0400
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- /* Kubernetes rejects any change to these templates, even a new label. */}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
