{{- if .Values.prometheusRule.enabled }}
{{- /* Every rule joins weir_info. The operator names the scrape job after the Service. */}}
{{- $own := printf "weir_info{namespace=%q, job=%q}" .Release.Namespace (include "weir.name" .) }}
{{- $rules := .Files.Get "files/alerts.yaml" | required "files/alerts.yaml is empty" | replace "weir_info" $own | fromYaml }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "weir.name" . }}
  labels: {{ merge (include "weir.labels" . | fromYaml) .Values.prometheusRule.labels | toJson }}
spec: {{- toYaml $rules | nindent 2 }}
{{- end }}
