{{- if include "weir.rebuilds" . }}
{{- $address := printf "%s://%s.%s.svc:8470" (include "weir.scheme" .) (include "weir.name" .) .Release.Namespace }}
{{- /* The volume data may be that of the running instance, which the replay must not fill. */}}
{{- $args := list "rebuild" "/etc/weir/pipeline.yaml" "--yes" "--request-only" "--address" $address "--state-dir" "/tmp/state" }}
{{- $args = concat $args (default list .Values.rebuild.args) }}
{{- $timeout := default 3600 .Values.rebuild.timeoutSeconds }}
{{- /* The Job stays until the next rebuild, because its log tells what was corrected. */}}
{{- include "weir.hook" (dict "root" . "role" "rebuild" "args" $args "timeoutSeconds" $timeout "deletePolicy" "before-hook-creation") }}
{{- end }}
