# A new cluster needs a majority of the pods, so that they cannot form two clusters. The number is
# not in the pod template, because scaling would then restart every pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "brigade.name" . }}-bootstrap
  labels:
    {{- include "brigade.labels" . | nindent 4 }}
data:
  BRIGADE_BOOTSTRAP_EXPECT: {{ max 3 (add1 (div .Values.replicas 2)) | quote }}
