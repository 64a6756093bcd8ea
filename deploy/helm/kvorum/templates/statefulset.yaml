{{- $name := include "kvorum.name" . -}}
{{- $domain := include "kvorum.domain" . -}}
{{- $replicas := int .Values.replicas -}}
{{- $tls := .Values.tls.existingSecret -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- if and (eq $replicas 1) $running (gt (int (dig "spec" "replicas" 1 $running)) 1) }}
{{- fail "replicas cannot go back to 1: one node is no quorum of the present members" }}
{{- end -}}
{{- range $number := untilStep 1 (include "kvorum.shards" . | add1 | int) 1 }}
{{- $shard := list $ $number }}
{{- $set := include "kvorum.shardName" $shard }}
{{- include "kvorum.checkRollout" $shard }}
{{- with $ }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "kvorum.shardMetadata" $shard | nindent 2 }}
  {{- if gt $number 1 }}
    checksum/pods: {{ include "kvorum.podChecksum" . | quote }}
  {{- else }}
  annotations: {checksum/pods: {{ include "kvorum.podChecksum" . | quote }}}
  {{- end }}
spec:
  replicas: {{ $replicas }}
  ordinals: {start: 1}
  serviceName: {{ $name }}-nodes
  # A new cluster bootstraps only when all its nodes have reached each other.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{ include "kvorum.shardLabels" $shard }}
  template:
    metadata:
      labels: {{ merge (include "kvorum.shardLabels" $shard | fromYaml) (omit .Values.podLabels "kvorum-shard") | toJson }}
      {{- with merge (empty .Values.config | ternary dict (dict "checksum/config" (sha256sum .Values.config))) .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      # Time for preStop, to transfer leadership and to finish running commands.
      terminationGracePeriodSeconds: 30
      {{- include "kvorum.podDefaults" . | nindent 6 }}
      {{- if or .Values.podAntiAffinity .Values.nodeAffinity }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{ toJson . }}
        {{- end }}
        {{- if .Values.podAntiAffinity }}
        # If one machine ran two of three nodes, its failure would lose the quorum.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                {{- include "kvorum.shardSelector" $shard | nindent 16 }}
        {{- end }}
      {{- end }}
      topologySpreadConstraints:
        # A requirement would leave the pods pending on machines without a zone label.
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            {{- include "kvorum.shardSelector" $shard | nindent 12 }}
      containers:
        - name: kvorum
          {{- include "kvorum.containerDefaults" . | nindent 10 }}
          {{- if .Values.config }}
          args: [--include, /etc/kvorum-chart/kvorum.conf]
          {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: KVORUM_NODE_ID, value: "auto"}
            - name: KVORUM_NODE_ADDRESS
              value: "$(POD_NAME).{{ $domain }}:6379@16379"
            # The same for 3 and 5 replicas, so scaling restarts nothing.
            - name: KVORUM_CLUSTER_NODES
              value: >-
                {{- range $pod := untilStep 1 (int (add1 (min $replicas 3))) 1 }}
                {{ $pod }}={{ $set }}-{{ $pod }}.{{ $domain }}:6379@16379
                {{- end }}
            # With the final dot, no wildcard in a DNS search domain answers for an absent pod.
            - name: KVORUM_CLUSTER_EXTRA_NODES
              value: >-
                {{- range $pod := untilStep (int (add1 (min $replicas 3))) 6 1 }}
                {{ $set }}-{{ $pod }}.{{ trimSuffix "." $domain }}.:6379@16379
                {{- end }}
                {{- /* Whatever `shards` is, the first shard must not start over beside a second one. */}}
                {{- range $pod := and (eq $number 1) (gt $replicas 1) | ternary (list 1 2 3) list }}
                {{ $name }}-s2-{{ $pod }}.{{ trimSuffix "." $domain }}.:6379@16379
                {{- end }}
            {{- if gt $number 1 }}
            - {name: KVORUM_SHARD_NUMBER, value: {{ quote $number }}}
            - name: KVORUM_SHARD_PARENT
              value: >-
                {{- range $pod := list 1 2 3 }}
                {{ include "kvorum.shardName" (list $ (sub $number 1)) }}-{{ $pod }}.{{ $domain }}:6379@16379
                {{- end }}
            {{- end }}
            {{- if gt $replicas 1 }}
            - {name: KVORUM_CLUSTER_FORGET_AFTER, value: "300"}
            {{- end }}
            - name: KVORUM_CLUSTER_SECRET
              valueFrom: {secretKeyRef: {name: {{ include "kvorum.secret" . }}, key: cluster-secret}}
            - name: KVORUM_REQUIREPASS
              valueFrom: {secretKeyRef: {name: {{ include "kvorum.secret" . }}, key: password}}
            # Kubernetes 1.35 and newer set this label.
            - name: KVORUM_AVAILABILITY_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- if $tls }}
            - {name: KVORUM_PORT, value: "0"}
            - {name: KVORUM_TLS_PORT, value: "6379"}
            - {name: KVORUM_TLS_PROXY_PORT, value: "6479"}
            - {name: KVORUM_TLS_CERT_FILE, value: /etc/kvorum-tls/tls.crt}
            - {name: KVORUM_TLS_KEY_FILE, value: /etc/kvorum-tls/tls.key}
            {{- with include "kvorum.caFile" . }}
            - {name: KVORUM_TLS_CA_CERT_FILE, value: {{ . }}}
            {{- end }}
            - {name: KVORUM_TLS_AUTH_CLIENTS, value: {{ .Values.tls.authClients | ternary "yes" "no" | quote }}}
            {{- else }}
            - {name: KVORUM_PROXY_PORT, value: "6479"}
            {{- end }}
            {{- with .Values.auditLevel }}
            - {name: KVORUM_AUDIT_FILE, value: stderr}
            - {name: KVORUM_AUDIT_LEVEL, value: {{ . }}}
            {{- end }}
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
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- if .Values.config }}
            - {name: config, mountPath: /etc/kvorum-chart, readOnly: true}
            {{- end }}
            {{- if $tls }}
            - {name: tls, mountPath: /etc/kvorum-tls, readOnly: true}
            {{- end }}
      {{- if or .Values.config $tls }}
      volumes:
        {{- if .Values.config }}
        - {name: config, configMap: {name: {{ $set }}}}
        {{- end }}
        {{- if $tls }}
        - {name: tls, secret: {secretName: {{ quote $tls }}, defaultMode: 0440}}
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}
{{- end }}
{{- end }}
