{{- $name := include "kvorum.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {app: {{ $name }}}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {app: {{ $name }}}
  ports:
    # Every node serves standalone clients on its proxy port, so any pod will do.
    - {name: redis, port: 6379, targetPort: proxy}
---
# Gives each node a stable DNS name.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {app: {{ $name }}}
spec:
  clusterIP: None
  # A node becomes ready only after it reaches its peers, so their names must resolve before that.
  publishNotReadyAddresses: true
  selector: {app: {{ $name }}}
  ports:
    - {name: cluster, port: 6379}
    - {name: peers, port: 16379}
    - {name: metrics, port: 9101}
