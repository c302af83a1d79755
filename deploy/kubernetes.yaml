# Three nodes of Brigade in Kubernetes. First the key that they share, and the image where the cluster finds it:
#   brigade keygen cluster.key && kubectl create secret generic brigade-key --from-file=cluster.key
#   kubectl apply -f kubernetes.yaml
#   kubectl exec brigade-0 -- /usr/local/bin/brigade ctl status --machine
# Scale down one replica at a time, and remove each node before the next step. Otherwise the cluster loses its quorum.
#   kubectl scale statefulset brigade --replicas=2 && kubectl wait --for=delete pod/brigade-2 --timeout=60s
#   kubectl exec brigade-0 -- /usr/local/bin/brigade node rm brigade-2
# If node rm reports that the node was heard of a moment ago, repeat it. Do not use node leave: the kubelet restarts the
# container, and the node joins again.
apiVersion: v1
kind: Service
metadata:
  name: brigade
spec:
  clusterIP: None
  publishNotReadyAddresses: true   # nodes find each other before they are ready
  selector: {app: brigade}
  ports:
    - {name: api, port: 7460}
    - {name: peer, port: 7461}
    - {name: gossip, port: 7462}
    - {name: gossip-udp, port: 7462, protocol: UDP}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: brigade
spec:
  maxUnavailable: 1   # a drain evicts one pod at a time, so the other two keep the quorum
  selector:
    matchLabels: {app: brigade}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: brigade
spec:
  serviceName: brigade
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: brigade}
  template:
    metadata:
      labels: {app: brigade}
    spec:
      terminationGracePeriodSeconds: 45   # longer than --stop-timeout
      automountServiceAccountToken: false
      # Pods go to different machines and zones where possible, so that one failure cannot take the quorum. If you have three or
      # more machines, consider requiredDuringSchedulingIgnoredDuringExecution for the first rule.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: brigade}
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app: brigade}
      containers:
        - name: brigade
          image: brigade:0.5.0
          args:
            - node
            - start
            - --data=/data/node
            - --cluster-key-file=/etc/brigade/cluster.key
            - --bootstrap-expect=3
            - --join=brigade-0.brigade,brigade-1.brigade,brigade-2.brigade
            - --http=0.0.0.0:7460
          ports:
            - {containerPort: 7460}
            - {containerPort: 7461}
            - {containerPort: 7462}
          resources:
            # Copy buffers take a quarter of the memory limit. There is no CPU limit, because throttling delays Raft's heartbeats.
            requests: {cpu: 500m, memory: 2Gi}
            limits: {memory: 2Gi}
          readinessProbe:
            httpGet: {path: /readyz, port: 7460, scheme: HTTPS}
          livenessProbe:
            httpGet: {path: /healthz, port: 7460, scheme: HTTPS}
            failureThreshold: 10
          securityContext:
            # The key may be readable by its owner only, and secrets belong to root: root without any privilege.
            runAsUser: 0
            runAsGroup: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: key, mountPath: /etc/brigade, readOnly: true}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: key
          secret: {secretName: brigade-key, defaultMode: 0400}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
