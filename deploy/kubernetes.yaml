# A three-node Brigade cluster on Kubernetes. Push the image to a registry that the cluster can pull
# from, then create the shared cluster key and apply this file:
#   brigade keygen cluster.key && kubectl create secret generic brigade-key --from-file=cluster.key
#   kubectl apply -f kubernetes.yaml
#   kubectl exec brigade-0 -- /usr/local/bin/brigade ctl status --machine
# To keep the quorum, scale down one replica at a time and remove each node before the next step:
#   kubectl scale statefulset brigade --replicas=2 && kubectl wait --for=delete pod/brigade-2 --timeout=60s
#   kubectl exec brigade-0 -- /usr/local/bin/brigade node rm brigade-2
# If node rm reports that the node was alive a moment ago, run it again. Do not use node leave, because
# the kubelet would restart the container and the node would rejoin.
apiVersion: v1
kind: Service
metadata:
  name: brigade
spec:
  clusterIP: None
  publishNotReadyAddresses: true   # nodes must find each other before they are ready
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
      # Spread the pods over machines and zones if possible, so that a single failure cannot break
      # the quorum. If you have three or more machines, consider using
      # requiredDuringSchedulingIgnoredDuringExecution for the first rule.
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
          image: brigade:0.6.0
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
            # Transfer buffers use a quarter of the memory limit. There is no CPU limit, because
            # throttling delays Raft's heartbeats.
            requests: {cpu: 500m, memory: 2Gi}
            limits: {memory: 2Gi}
          readinessProbe:
            httpGet: {path: /readyz, port: 7460, scheme: HTTPS}
          livenessProbe:
            httpGet: {path: /healthz, port: 7460, scheme: HTTPS}
            failureThreshold: 10
          securityContext:
            # The key file must be readable only by its owner, and mounted secrets are owned by
            # root. The node therefore runs as root, with all capabilities dropped.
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
