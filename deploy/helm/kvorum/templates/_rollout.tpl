{{/* Changes whenever an upgrade replaces the pods. */}}
{{- define "kvorum.podChecksum" -}}
{{- $values := omit .Values "replicas" "shards" "allowUnsafeRollout" "service" "podMonitor" "prometheusRule" "dashboard" "networkPolicy" "backup" "enabled" "global" -}}
{{- list .Chart.Version $values | toJson | sha256sum -}}
{{- end -}}

{{/*
With podManagementPolicy Parallel, a rollout begins at the highest ordinal and does not wait for lower pods
that are down. This fails if it would stop a pod that the quorum needs. A failed rollout leaves only the
highest pod down, so the upgrade that repairs it passes. So does any upgrade of a cluster without a quorum.
It takes (list $ number), and checks that shard.
*/}}
{{- define "kvorum.checkRollout" -}}
{{- $name := include "kvorum.shardName" . -}}
{{- with $root := first . -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $checksum := dig "metadata" "annotations" "checksum/pods" "" $running -}}
{{- if and $running (not .Values.allowUnsafeRollout) (ne $checksum (include "kvorum.podChecksum" .)) -}}
  {{- $replicas := min $running.spec.replicas .Values.replicas -}}
  {{- $down := list -}}
  {{- $ignored := list -}}
  {{- range $ordinal := untilStep 1 (int (add1 $replicas)) 1 -}}
    {{- $podName := printf "%s-%d" $name $ordinal -}}
    {{- $pod := lookup "v1" "Pod" $root.Release.Namespace $podName -}}
    {{- $ready := false -}}
    {{- range dig "status" "conditions" list $pod -}}
      {{- if eq .type "Ready" }}{{ $ready = eq .status "True" }}{{ end -}}
    {{- end -}}
    {{- if and $ready (not (dig "metadata" "deletionTimestamp" "" $pod)) -}}
      {{- $ignored = $down -}}
    {{- else -}}
      {{- $down = append $down $podName -}}
    {{- end -}}
  {{- end -}}
  {{- if and $ignored (eq (len $ignored) (len $down)) (eq (len $down) (int (div $replicas 2))) -}}
    {{- fail (printf "not ready: %s. This upgrade would restart another pod and lose the quorum. Wait until all pods are ready, or set allowUnsafeRollout=true" (join ", " $down)) -}}
  {{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
