{{/* Names, labels, and facts that follow from the values. */}}

{{- define "weir.name" -}}
{{ .Release.Name }}{{ if not (contains "weir" .Release.Name) }}-weir{{ end }}
{{- end }}

{{- define "weir.selector" -}}
app.kubernetes.io/name: weir
app.kubernetes.io/instance: {{ toJson .Release.Name }}
{{- end }}

{{- define "weir.labels" -}}
{{ include "weir.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The data of the pipeline's ConfigMap. JSON keeps each text on one line, so none can end the YAML. */}}
{{- define "weir.files" -}}
{{ set (deepCopy (default dict .Values.files)) "pipeline.yaml" .Values.pipeline | toJson }}
{{- end }}

{{- define "weir.checksum" -}}
{{ include "weir.files" . | sha256sum }}
{{- end }}

{{- define "weir.configMap" -}}
{{ include "weir.name" . }}-{{ include "weir.checksum" . | trunc 10 }}
{{- end }}

{{/* The value of a key of the pipeline, or nothing. The argument is (list $ "kafka.sasl.password"). */}}
{{- define "weir.setting" -}}
{{- $value := fromYaml (first .).Values.pipeline }}
{{- range splitList "." (last .) }}
  {{- if kindIs "map" $value }}{{ $value = get $value . }}{{ else }}{{ $value = "" }}{{ end }}
{{- end }}
{{- if $value }}{{ $value }}{{ end }}
{{- end }}

{{/* "true" if the checkpoint store does not depend on one pod's volume. */}}
{{- define "weir.sharedStore" -}}
{{- $inPipeline := regexMatch "^(s3|kafka)://" (include "weir.setting" (list . "checkpoint.store")) }}
{{- if or .Values.store.url .Values.store.existingClaim $inPipeline }}true{{ end }}
{{- end }}

{{- define "weir.scheme" -}}
{{ if include "weir.setting" (list . "http.tls.cert") }}https{{ else }}http{{ end }}
{{- end }}

{{/* With --reuse-values, a release of an earlier chart has no key rebuild. */}}
{{- define "weir.rebuildID" -}}
{{ get (default dict .Values.rebuild) "id" }}
{{- end }}

{{/* "true" if rebuild.id is set, and the running workload has another one. */}}
{{- define "weir.rebuilds" -}}
{{- with include "weir.rebuildID" . }}
{{- $kind := ternary "Deployment" "StatefulSet" (eq $.Values.mode "deployment") }}
{{- $running := lookup "apps/v1" $kind $.Release.Namespace (include "weir.name" $) }}
{{- if ne . (dig "metadata" "annotations" "weir/rebuild" "" $running) }}true{{ end }}
{{- end }}
{{- end }}
