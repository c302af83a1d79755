# Generated from deploy/helm/brigade by make manifest.
#
# A three-node Brigade cluster. Set the image, create the cluster key and apply this file:
#   brigade keygen cluster.key && kubectl create secret generic brigade-key --from-file=cluster.key
#   kubectl apply -f kubernetes.yaml
# Keep at least three replicas. See docs/guides/kubernetes.md.
---
# Source: brigade/templates/disruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: brigade
  labels:
    app: brigade
    app.kubernetes.io/name: brigade
    app.kubernetes.io/instance: "brigade"
spec:
  maxUnavailable: 1 # A drain evicts one pod at a time, so the others keep the quorum.
  selector:
    matchLabels:
      app: brigade

---
# Source: brigade/templates/bootstrap.yaml
# A new cluster needs a majority of the pods, so that they cannot form two clusters. The number is
# not in the pod template, because scaling would then restart every pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: brigade-bootstrap
  labels:
    app: brigade
    app.kubernetes.io/name: brigade
    app.kubernetes.io/instance: "brigade"
data:
  BRIGADE_BOOTSTRAP_EXPECT: "3"

---
# Source: brigade/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: brigade
  labels:
    app: brigade
    app.kubernetes.io/name: brigade
    app.kubernetes.io/instance: "brigade"
spec:
  clusterIP: None
  publishNotReadyAddresses: true # Nodes must find each other before they are ready.
  selector:
    app: brigade
  ports:
    - {name: api, port: 7460}
    - {name: peer, port: 7461}
    - {name: gossip, port: 7462}
    - {name: gossip-udp, port: 7462, protocol: UDP}
---
# Source: brigade/templates/services.yaml
# Clients use this Service, which leads only to ready nodes.
apiVersion: v1
kind: Service
metadata:
  name: brigade-api
  labels:
    app: brigade
    app.kubernetes.io/name: brigade
    app.kubernetes.io/instance: "brigade"
spec:
  selector:
    app: brigade
  ports:
    - {name: https, port: 7460, appProtocol: https}

---
# Source: brigade/templates/workers.yaml
# Temporary workers. Their app label keeps them out of the nodes' Services and disruption budget.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: brigade-worker
  labels:
    app: brigade
    app.kubernetes.io/name: brigade
    app.kubernetes.io/instance: "brigade"
spec:
  replicas: 0
  selector:
    matchLabels:
      app: brigade-worker
  template:
    metadata:
      labels:
        app: brigade-worker
        app.kubernetes.io/name: brigade
        app.kubernetes.io/instance: "brigade"
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict: "true"
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false # Their variables would start with BRIGADE_, as the node's options do.
      containers:
        - name: brigade
          image: "brigade:0.11.0"
          imagePullPolicy: IfNotPresent
          args:
            - node
            - start
            - --data=/data/node
            - --cluster-key-file=/etc/brigade/cluster.key
            - --join=brigade-0.brigade,brigade-1.brigade,brigade-2.brigade
            - --http=0.0.0.0:7460
            - --worker
          ports:
            - {name: api, containerPort: 7460}
            - {name: peer, containerPort: 7461}
            - {name: gossip, containerPort: 7462}
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 2Gi
          readinessProbe:
            httpGet: {path: /readyz, port: 7460, scheme: HTTPS}
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: 7460, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 10
          securityContext:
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
          secret:
            secretName: "brigade-key"
            defaultMode: 0400
        - name: data
          emptyDir: {}

---
# Source: brigade/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: brigade
  labels:
    app: brigade
    app.kubernetes.io/name: brigade
    app.kubernetes.io/instance: "brigade"
spec:
  serviceName: brigade
  replicas: 3
  podManagementPolicy: Parallel # No pod is ready until a quorum of pods is running.
  selector:
    matchLabels:
      app: brigade
  template:
    metadata:
      labels:
        app: brigade
        app.kubernetes.io/name: brigade
        app.kubernetes.io/instance: "brigade"
    spec:
      terminationGracePeriodSeconds: 45
      automountServiceAccountToken: false
      enableServiceLinks: false # Their variables would start with BRIGADE_, as the node's options do.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app: brigade
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app: brigade
      containers:
        - name: brigade
          image: "brigade:0.11.0"
          imagePullPolicy: IfNotPresent
          args:
            - node
            - start
            - --data=/data/node
            - --cluster-key-file=/etc/brigade/cluster.key
            - --join=brigade-0.brigade,brigade-1.brigade,brigade-2.brigade
            - --http=0.0.0.0:7460
            - --stop-timeout=25s
          ports:
            - {name: api, containerPort: 7460}
            - {name: peer, containerPort: 7461}
            - {name: gossip, containerPort: 7462}
          envFrom:
            - configMapRef: {name: brigade-bootstrap}
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 2Gi
          readinessProbe:
            httpGet: {path: /readyz, port: 7460, scheme: HTTPS}
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: 7460, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 10
          securityContext:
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
          secret:
            secretName: "brigade-key"
            defaultMode: 0400
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
