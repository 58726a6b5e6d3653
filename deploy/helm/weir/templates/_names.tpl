{{/* Names and labels. */}}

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

{{- define "weir.scheme" -}}
{{ if or (include "weir.setting" (list . "http.tls.cert")) (include "weir.scriptSetting" (list . `weir\.http\.tls\.cert`)) }}https{{ else }}http{{ end }}
{{- end }}
