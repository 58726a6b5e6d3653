{{- $verify := default dict .Values.verify }}
{{- $address := printf "%s://%s.%s.svc:8470" (include "weir.scheme" .) (include "weir.name" .) .Release.Namespace }}
{{- range $role, $schedule := dict "verify" $verify.schedule "tables" $verify.tablesSchedule }}
{{- if $schedule }}
{{- /* The volume data may be that of the running instance, which the command must not fill. */}}
{{- $args := list "verify" "/etc/weir/pipeline.yaml" "--allow-unchecked" "--address" $address "--state-dir" "/tmp/state" }}
{{- if eq $role "tables" }}
  {{- $args = append $args "--tables-only" }}
{{- end }}
{{- $args = concat $args (default list $verify.args) }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  # The name of a CronJob has at most 52 characters.
  name: {{ include "weir.name" $ | trunc 45 | trimSuffix "-" }}-{{ $role }}
  labels: {{- include "weir.labels" $ | nindent 4 }}
spec:
  schedule: {{ toJson $schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # Status 1 may pass, as when a broker restarts. Statuses 5 and 7 mean that rows differ, and 6 known damage.
      backoffLimit: 1
      podFailurePolicy:
        rules:
          - {action: FailJob, onExitCodes: {operator: In, values: [2, 3, 5, 6, 7]}}
      activeDeadlineSeconds: {{ int (default 3600 $verify.timeoutSeconds) }}
      template: {{- include "weir.commandPod" (dict "root" $ "role" $role "args" $args "configMap" (include "weir.configMap" $)) | nindent 8 }}
{{- end }}
{{- end }}
