{{- /* weir rebuild makes its own checks, and the job may be paused once it has ended. */}}
{{- if and .Values.upgradeCheck.enabled (not (include "weir.rebuilds" .)) }}
{{- $args := list "plan" "/etc/weir/pipeline.yaml" "--against" "checkpoint" }}
{{- include "weir.hook" (dict "root" . "role" "check" "args" $args "timeoutSeconds" .Values.upgradeCheck.timeoutSeconds) }}
{{- end }}
