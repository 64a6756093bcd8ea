# SPDX-License-Identifier: Apache-2.0
#
# Three nodes on Kubernetes 1.28 or newer. scripts/manifest renders this file from deploy/helm/kvorum.
# Put the name of your image below, then:
#
#   kubectl create secret generic kvorum \
#     --from-literal=cluster-secret=$(openssl rand -hex 32) --from-literal=password=$(openssl rand -hex 32)
#   kubectl apply -f deploy/kubernetes/kvorum.yaml
#
# Standalone clients connect to kvorum:6379, and cluster clients to kvorum-nodes:6379. Both need the
# password.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kvorum
  labels: {app: kvorum}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: kvorum}
    matchExpressions: [{key: kvorum-shard, operator: DoesNotExist}]
---
apiVersion: v1
kind: Service
metadata:
  name: kvorum
  labels: {app: kvorum}
spec:
  type: ClusterIP
  selector: {app: kvorum}
  ports:
    # Every node serves standalone clients on its proxy port, so any pod will do.
    - {name: redis, port: 6379, targetPort: proxy}
---
# Gives each node a stable DNS name.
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
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kvorum
  labels: {app: kvorum}
spec:
  replicas: 3
  ordinals: {start: 1}
  serviceName: kvorum-nodes
  # A new cluster bootstraps only when all its nodes have reached each other.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {app: kvorum}
  template:
    metadata:
      labels: {"app":"kvorum"}
    spec:
      # Time for preStop, to transfer leadership and to finish running commands.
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
      affinity:
        # If one machine ran two of three nodes, its failure would lose the quorum.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: kvorum}
                matchExpressions: [{key: kvorum-shard, operator: DoesNotExist}]
      topologySpreadConstraints:
        # A requirement would leave the pods pending on machines without a zone label.
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: kvorum}
            matchExpressions: [{key: kvorum-shard, operator: DoesNotExist}]
      containers:
        - name: kvorum
          image: "kvorum:0.9.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: KVORUM_NODE_ID, value: "auto"}
            - name: KVORUM_NODE_ADDRESS
              value: "$(POD_NAME).kvorum-nodes.$(POD_NAMESPACE).svc.cluster.local:6379@16379"
            # The same for 3 and 5 replicas, so scaling restarts nothing.
            - name: KVORUM_CLUSTER_NODES
              value: >-
                1=kvorum-1.kvorum-nodes.$(POD_NAMESPACE).svc.cluster.local:6379@16379
                2=kvorum-2.kvorum-nodes.$(POD_NAMESPACE).svc.cluster.local:6379@16379
                3=kvorum-3.kvorum-nodes.$(POD_NAMESPACE).svc.cluster.local:6379@16379
            # With the final dot, no wildcard in a DNS search domain answers for an absent pod.
            - name: KVORUM_CLUSTER_EXTRA_NODES
              value: >-
                kvorum-4.kvorum-nodes.$(POD_NAMESPACE).svc.cluster.local.:6379@16379
                kvorum-5.kvorum-nodes.$(POD_NAMESPACE).svc.cluster.local.:6379@16379
                kvorum-s2-1.kvorum-nodes.$(POD_NAMESPACE).svc.cluster.local.:6379@16379
                kvorum-s2-2.kvorum-nodes.$(POD_NAMESPACE).svc.cluster.local.:6379@16379
                kvorum-s2-3.kvorum-nodes.$(POD_NAMESPACE).svc.cluster.local.:6379@16379
            - {name: KVORUM_CLUSTER_FORGET_AFTER, value: "300"}
            - name: KVORUM_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: "kvorum", key: cluster-secret}}
            - name: KVORUM_REQUIREPASS
              valueFrom: {secretKeyRef: {name: "kvorum", key: password}}
            # Kubernetes 1.35 and newer set this label.
            - name: KVORUM_AVAILABILITY_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - {name: KVORUM_PROXY_PORT, value: "6479"}
            - {name: KVORUM_METRICS_PORT, value: "9101"}
            # Of the memory limit below.
            - {name: KVORUM_MAXMEMORY, value: "33%"}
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
          # The Services drop the pod before its ports close.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          resources: {"limits":{"memory":"3Gi"},"requests":{"cpu":"500m","memory":"3Gi"}}
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: "10Gi"}
