{{- /* A container that runs kvorum-tool. Its command gets the connection options as "$@". */}}
{{- define "kvorum.backupContainer" -}}
{{- $script := .script }}
{{- $container := .name }}
{{- with .root }}
{{- $tls := .Values.tls.existingSecret }}
{{- $secret := include "kvorum.secret" . }}
{{- with .Values.backup.existingSecret }}{{ $secret = quote . }}{{ end -}}
- name: {{ $container }}
  {{- include "kvorum.containerDefaults" . | nindent 2 }}
  command:
    - sh
    - -ec
    - |
      {{- $script | nindent 6 }}
    - {{ $container }}
    {{- with .Values.backup.user }}
    - --user
    - {{ replace "$" "$$" . | quote }}
    {{- end }}
    {{- if $tls }}
    {{- include "kvorum.toolTls" . | nindent 4 }}
    {{- end }}
  env:
    - name: POD_NAMESPACE
      valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
    - {name: SOURCE, value: "{{ include "kvorum.domain" . }}:6379"}
    - {name: PREFIX, value: {{ include "kvorum.name" . }}}
    - name: REDISCLI_AUTH
      valueFrom: {secretKeyRef: {name: {{ $secret }}, key: password}}
  resources: {{ toJson .Values.backup.resources }}
  volumeMounts:
    - {name: backups, mountPath: /backups}
    {{- if $tls }}
    - {name: tls, mountPath: /etc/kvorum-tls, readOnly: true}
    {{- end }}
{{- end }}
{{- end -}}

{{- /* The names of the finished backups, the newest first. Kubernetes turns $$ into $. */}}
{{- define "kvorum.listBackups" -}}
ls -r /backups | grep -Ex "$PREFIX\..*\.(snap|shards)"
{{- end -}}

{{- /*
The cluster may have other shards than `shards` says. A plain backup needs fewer permissions, and tells
whether it lacks slots. Old backups go only after one with all slots has succeeded.
*/}}
{{- define "kvorum.takeBackup" -}}
{{- $options := dig "restic" "existingSecret" "" .Values.backup | empty | ternary `"$@"` `"$@" --no-report` -}}
name=/backups/$PREFIX.$$(date -u +%Y%m%dT%H%M%SZ)
{{- if eq (include "kvorum.shards" .) "1" }}
report=$$(kvorum-tool backup "$SOURCE" "$name.draft" --one-shard {{ $options }})
echo "$report"
case "$report" in
  *"one shard of several"*) rm "$name.draft" ;;
  *) mv "$name.draft" "$name.snap" ;;
esac
{{- end }}
if [ ! -e "$name.snap" ]; then
  kvorum-tool backup "$SOURCE" "$name.draft" --all-shards {{ $options }}
  mv "$name.draft" "$name.shards"
fi
{{ include "kvorum.listBackups" . }} | tail -n +{{ add1 .Values.backup.keep }} | xargs -I NAME rm -r /backups/NAME
rm -rf "/backups/$PREFIX".*.draft*
{{- end -}}

{{- define "kvorum.reportBackup" -}}
case $$({{ include "kvorum.listBackups" . }} | head -n 1) in
  *.shards) set -- "$@" --all-shards ;;
esac
kvorum-tool call "$@" "$SOURCE" RAFT BACKUP DONE
{{- end -}}

{{- if .Values.backup.enabled }}
{{- $name := include "kvorum.name" . }}
{{- $restic := .Values.backup.restic | default dict }}
{{- $take := include "kvorum.takeBackup" . }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {app: {{ $name }}}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        metadata:
          labels: {app: {{ $name }}-backup}
        spec:
          restartPolicy: Never
          {{- include "kvorum.podDefaults" . | nindent 10 }}
          {{- if $restic.existingSecret }}
          # The nodes count the backup only after the upload, so a failed upload raises KvorumBackupOld.
          initContainers:
            {{- include "kvorum.backupContainer" (dict "root" . "name" "backup" "script" $take) | nindent 12 }}
            - name: upload
              image: {{ required "backup.restic.existingSecret needs backup.restic.image" $restic.image | quote }}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              command:
                - sh
                - -ec
                - |
                  newest=/backups/$$({{ include "kvorum.listBackups" . }} | head -n 1)
                  if [ -d "$newest" ]; then
                    restic backup --no-cache --host "$PREFIX" "$newest"
                  else
                    restic backup --no-cache --host "$PREFIX" --stdin --stdin-filename kvorum.snap <"$newest"
                  fi
              env:
                - {name: PREFIX, value: {{ $name }}}
              envFrom:
                - secretRef: {name: {{ quote $restic.existingSecret }}}
              resources: {{ toJson .Values.backup.resources }}
              volumeMounts:
                - {name: backups, mountPath: /backups, readOnly: true}
                - {name: tmp, mountPath: /tmp}
          containers:
            {{- $script := include "kvorum.reportBackup" . }}
            {{- include "kvorum.backupContainer" (dict "root" . "name" "report" "script" $script) | nindent 12 }}
          {{- else }}
          containers:
            {{- include "kvorum.backupContainer" (dict "root" . "name" "backup" "script" $take) | nindent 12 }}
          {{- end }}
          volumes:
            - name: backups
              persistentVolumeClaim:
                claimName: {{ required "backup.enabled needs backup.existingClaim" .Values.backup.existingClaim | quote }}
            {{- if $restic.existingSecret }}
            - {name: tmp, emptyDir: {}}
            {{- end }}
            {{- with .Values.tls.existingSecret }}
            - {name: tls, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
            {{- end }}
{{- end }}
