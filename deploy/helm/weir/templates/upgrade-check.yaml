{{- /* weir rebuild makes its own checks, and the job may be paused once it has ended. */}}
{{- if and .Values.upgradeCheck.enabled (not (include "weir.rebuilds" .)) (not (include "weir.isDown" .)) }}
{{- $args := concat (list "plan" "/etc/weir/pipeline.yaml" "--against" "checkpoint") (include "weir.editArgs" . | fromJsonArray) }}
{{- $timeout := .Values.upgradeCheck.timeoutSeconds }}
{{- include "weir.hook" (dict "root" . "role" "check" "args" $args "timeoutSeconds" $timeout "deletePolicy" "before-hook-creation,hook-succeeded") }}
{{- end }}
