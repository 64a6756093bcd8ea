# SPDX-License-Identifier: Apache-2.0
#
# Three nodes on Kubernetes 1.28 or newer. Put the name of your image below, then:
#
#   kubectl create secret generic kvorum \
#     --from-literal=cluster-secret=$(openssl rand -hex 32) --from-literal=password=$(openssl rand -hex 32)
#   kubectl apply -f deploy/kubernetes/kvorum.yaml
#
# Standalone clients connect to kvorum:6379, and cluster clients to kvorum-nodes:6379. Both need the
# password.
apiVersion: v1
kind: Service
metadata:
  name: kvorum
  labels: {app: kvorum}
spec:
  selector: {app: kvorum}
  ports:
    # Every node serves standalone clients on its proxy port, so any pod will do.
    - {name: redis, port: 6379, targetPort: proxy}
---
# Gives each node a stable DNS name: kvorum-1.kvorum-nodes.
apiVersion: v1
kind: Service
metadata:
  name: kvorum-nodes
  labels: {app: kvorum}
spec:
  clusterIP: None
  # A node becomes ready only after it reaches its peers, so their names must resolve before that.
  publishNotReadyAddresses: true
  selector: {app: kvorum}
  ports:
    - {name: cluster, port: 6379}
    - {name: peers, port: 16379}
    - {name: metrics, port: 9101}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kvorum
spec:
  # The quorum is two of three nodes.
  maxUnavailable: 1
  selector:
    matchLabels: {app: kvorum}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kvorum
  labels: {app: kvorum}
spec:
  replicas: 3
  # kvorum-1 is node 1. There is no node 0.
  ordinals: {start: 1}
  serviceName: kvorum-nodes
  # A new cluster bootstraps only when all its nodes have reached each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: kvorum}
  template:
    metadata:
      labels: {app: kvorum}
    spec:
      # Time to transfer leadership and to finish running commands.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        # The image's user kvorum. The volume's files belong to its group.
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        # If one machine ran two of the three nodes, its failure would lose the quorum. For a test on
        # a single machine, use ScheduleAnyway.
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app: kvorum}
      containers:
        - name: kvorum
          image: kvorum
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          env:
            - name: KVORUM_NODE_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: KVORUM_CLUSTER_NODES
              value: >-
                1=kvorum-1.kvorum-nodes:6379@16379
                2=kvorum-2.kvorum-nodes:6379@16379
                3=kvorum-3.kvorum-nodes:6379@16379
            - name: KVORUM_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: kvorum, key: cluster-secret}}
            - name: KVORUM_REQUIREPASS
              valueFrom: {secretKeyRef: {name: kvorum, key: password}}
            - {name: KVORUM_PROXY_PORT, value: "6479"}
            - {name: KVORUM_METRICS_PORT, value: "9101"}
            # The memory limit below is twice this plus 1 GB.
            - {name: KVORUM_MAXMEMORY, value: "1gb"}
          ports:
            - {name: cluster, containerPort: 6379}
            - {name: proxy, containerPort: 6479}
            - {name: peers, containerPort: 16379}
            - {name: metrics, containerPort: 9101}
          # Restart only a hung process. A restart does not help a node that cannot reach its peers.
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            requests: {cpu: 500m, memory: 3Gi}
            limits: {memory: 3Gi}
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
