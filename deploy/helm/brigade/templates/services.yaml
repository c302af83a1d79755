apiVersion: v1
kind: Service
metadata:
  name: {{ include "brigade.name" . }}
  labels:
    {{- include "brigade.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # Nodes must find each other before they are ready.
  selector:
    {{- include "brigade.selector" . | nindent 4 }}
  ports:
    - {name: api, port: 7460}
    - {name: peer, port: 7461}
    - {name: gossip, port: 7462}
    - {name: gossip-udp, port: 7462, protocol: UDP}
---
# Clients use this Service, which leads only to ready nodes.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "brigade.name" . }}-api
  labels:
    {{- include "brigade.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "brigade.selector" . | nindent 4 }}
  ports:
    - {name: https, port: 7460, appProtocol: https}
